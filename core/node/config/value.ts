// Reads the text of a setting as its value, and checks it.

import type {
  BytesSetting,
  DurationSetting,
  IntegerSetting,
  ListenerAddress,
  RatioSetting,
  ScalarSetting,
} from '../../../shared/config/setting.ts'

/** The value; or what was expected instead, as a text that follows the word "expected". */
export type Parsed<T> =
  { readonly value: T; readonly expected?: undefined } | { readonly expected: string }

/** Reads the value of a setting that has a single one. */
export function parseScalar(
  setting: ScalarSetting,
  text: string,
): Parsed<number | boolean | string> {
  switch (setting.type) {
    case 'integer':
      return parseInteger(setting, text)
    case 'bytes':
      return parseBytes(setting, text)
    case 'duration':
      return parseDuration(setting, text)
    case 'ratio':
      return inBounds(setting, /^\+?\d*\.?\d+(e[+-]?\d+)?$/i.test(text) ? Number(text) : undefined)
    case 'boolean':
      return parseBoolean(text)
    case 'string':
      return { value: text }
    case 'enum':
      return parseWord(setting.values, text)
  }
}

/** Reads `true`, `false`, `on` or `off`. */
export function parseBoolean(text: string): Parsed<boolean> {
  if (text === 'true' || text === 'on') return { value: true }
  if (text === 'false' || text === 'off') return { value: false }
  return { expected: 'true or false' }
}

/** Reads one of some allowed words. */
export function parseWord(words: readonly string[], text: string): Parsed<string> {
  return words.includes(text) ? { value: text } : { expected: `one of ${words.join(', ')}` }
}

/** Reads the address of a listener: `5672`, `127.0.0.1:5672`, `[::1]:5672`, `::1:5672` or `name:5672`. */
export function parseAddress(name: string, text: string): Parsed<ListenerAddress> {
  const parts = /^(?:(?:\[([0-9a-fA-F:.%\w]+)\]|([\w.:%-]+)):)?(\d{1,5})$/.exec(text)
  const port = Number(parts?.[3] ?? Number.NaN)
  if (parts === null || port > 65535 || text.startsWith('unix:'))
    return { expected: 'PORT or HOST:PORT, PORT up to 65535' }
  return { value: { name, host: parts[1] ?? parts[2] ?? '', port } }
}

/** Reads `unix:PATH:0` or `local:PATH:0`. Undefined for all other texts. */
export function parseSocketPath(name: string, text: string): Parsed<ListenerAddress> | undefined {
  const [, path] = /^(?:unix|local):(?!\d+$)(.+?)(?::0)?$/.exec(text) ?? []
  if (path === undefined) return undefined
  // That is what fits into the address of a socket on Linux.
  if (Buffer.byteLength(path) > 107 || path.includes(':'))
    return { expected: 'unix:PATH:0, with a PATH of at most 107 bytes and without a colon' }
  return { value: { name, host: `unix:${path}`, port: 0 } }
}

/** Describes the valid values of a setting in words, for error messages. */
function describeKind(setting: ScalarSetting): string {
  switch (setting.type) {
    case 'boolean':
      return 'true or false'
    case 'enum':
      return setting.values.filter((word) => word !== '').join(', ')
    case 'string':
      return 'text'
    case 'ratio':
      return `a number from ${setting.min} to ${setting.max}`
    default:
      return describeRange(setting)
  }
}

function describeRange(setting: IntegerSetting | BytesSetting | DurationSetting): string {
  const range = `${setting.min} to ${setting.max}`
  if (setting.type === 'bytes') return `a number of bytes (64MiB, 2GB) from ${range}`
  const orInfinity = setting.default === 'infinity' || setting.infinityIsMax ? ', or infinity' : ''
  if (setting.type === 'duration') return `milliseconds (500ms, 10s, 5m) from ${range}${orInfinity}`
  const unit = setting.unit === undefined ? '' : ` ${setting.unit}`
  return `a whole number from ${range}${unit}${orInfinity}`
}

function parseInteger(setting: IntegerSetting, text: string): Parsed<number> {
  if (text === 'infinity' && setting.default === 'infinity')
    return { value: Number.POSITIVE_INFINITY }
  if (text === 'infinity' && setting.infinityIsMax) return { value: setting.max }
  return inBounds(setting, /^[+-]?\d+$/.test(text) ? Number(text) : undefined)
}

// The units have the same meaning as in RabbitMQ: `Ki` and `KiB` are 1024 bytes, `k` and `kB` 1000. Upper and
// lower case make no difference.
const byteUnits: Readonly<Record<string, number>> = Object.fromEntries([
  ['', 1],
  ['b', 1],
  ...['k', 'm', 'g', 't', 'p'].flatMap((letter, at) => [
    ...['i', 'ib'].map((ending) => [`${letter}${ending}`, 1024 ** (at + 1)]),
    ...['', 'b'].map((ending) => [`${letter}${ending}`, 1000 ** (at + 1)]),
  ]),
])

function parseBytes(setting: BytesSetting, text: string): Parsed<number> {
  return inBounds(setting, withUnit(text, byteUnits))
}

const timeUnits: Readonly<Record<string, number>> = {
  '': 1,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
}

function parseDuration(setting: DurationSetting, text: string): Parsed<number> {
  if (text === 'infinity' && setting.infinityIsMax) return { value: setting.max }
  return inBounds(setting, withUnit(text, timeUnits))
}

function withUnit(text: string, units: Readonly<Record<string, number>>): number | undefined {
  const parts = /^(\d+)\s*([a-zA-Z]*)$/.exec(text)
  if (parts === null) return undefined
  const factor = units[(parts[2] ?? '').toLowerCase()]
  return factor === undefined ? undefined : Number(parts[1]) * factor
}

function inBounds(
  setting: IntegerSetting | BytesSetting | DurationSetting | RatioSetting,
  value: number | undefined,
): Parsed<number> {
  if (value === undefined || value < setting.min || value > setting.max)
    return { expected: describeKind(setting) }
  return { value }
}
