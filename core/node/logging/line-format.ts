// Turns a record of the log into the line that `log.OUTPUT.formatter` asks for.

import type { formattedOutputs } from '../../../shared/config/log-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { LogLevel } from '../../../shared/log.ts'

/** What pino makes of a line. */
export interface LogRecord {
  readonly level: LogLevel
  /** In ISO 8601, in UTC. */
  readonly time: string
  readonly msg: string
  readonly [field: string]: unknown
}

/** Returns a line with its line feed. */
export type LineFormat = (record: LogRecord) => string

/** For each level: RabbitMQ's name, its forms with 3 and 4 letters, and the priority of syslog. */
export const levelNames = {
  debug: { full: 'debug', 3: 'dbg', 4: 'dbug', priority: 7 },
  info: { full: 'info', 3: 'inf', 4: 'info', priority: 6 },
  warn: { full: 'warning', 3: 'wrn', 4: 'warn', priority: 4 },
  error: { full: 'error', 3: 'err', 4: 'erro', priority: 3 },
} as const

export function lineFormat(config: Config, output: (typeof formattedOutputs)[number]): LineFormat {
  const timeFormat = config[`log.${output}.formatter.time_format`]
  const levelFormat = config[`log.${output}.formatter.level_format`]
  if (config[`log.${output}.formatter`] === 'plaintext') {
    const template = config[`log.${output}.formatter.plaintext.format`]
    return (record) => {
      const variables: Record<string, unknown> = {
        ...record,
        pid: process.pid,
        time: formatTime(record.time, timeFormat) ?? record.time.replace('T', ' ').slice(0, -1),
        level: formatLevel(record.level, levelFormat),
        msg: textOf(record),
      }
      const line = template.replaceAll(/\$(\w+)/g, (_, name) => String(variables[name] ?? ''))
      return `${escapeControls(line)}\n`
    }
  }
  const fieldMap = pairsOf(config[`log.${output}.formatter.json.field_map`])
  const verbosities = pairsOf(config[`log.${output}.formatter.json.verbosity_map`])
  return (record) => {
    const verbosity = verbosities.get(levelNames[record.level].full) ?? verbosities.get('*')
    const fields = {
      ...record,
      time: formatTime(record.time, timeFormat) ?? record.time,
      level: formatLevel(record.level, levelFormat),
      verbosity: verbosity && Number(verbosity),
    }
    return `${JSON.stringify(mapFields(fields, fieldMap))}\n`
  }
}

/** The journal adds the time itself, and takes the priority from the beginning of the line. */
export const journalFormat: LineFormat = (record) =>
  `<${levelNames[record.level].priority}>${escapeControls(textOf(record))}\n`

/** The message, and then the fields as `name=value`. */
function textOf({ time: _t, level: _l, category: _c, msg, ...fields }: LogRecord): string {
  const facts = Object.entries(fields).map(([name, value]) => ` ${name}=${formatField(value)}`)
  return `${msg}${facts.join('')}`
}

/** Names that clients have chosen must neither begin a line of their own nor control a terminal. */
function escapeControls(text: string): string {
  return text.replaceAll(
    /[\p{Cc}\p{Zl}\p{Zp}]/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

function formatField(value: unknown): string {
  if (typeof value === 'string' && /^[^\s"=]+$/.test(value)) return value
  return JSON.stringify(value)
}

function formatTime(
  time: string,
  format: Config['log.file.formatter.time_format'],
): string | number | undefined {
  if (format === '') return undefined
  const date = new Date(time)
  if (format === 'epoch_secs') return Math.floor(date.getTime() / 1000)
  if (format === 'epoch_usecs') return date.getTime() * 1000
  const east = -date.getTimezoneOffset()
  const shifted = new Date(date.getTime() + east * 60_000).toISOString().slice(0, -1)
  const local = format === 'rfc3339_T' ? shifted : shifted.replace('T', ' ')
  if (format === 'lager_default') return local
  const offset = new Date(Math.abs(east) * 60_000).toISOString().slice(11, 16)
  return `${local}000${east < 0 ? '-' : '+'}${offset}`
}

function formatLevel(level: LogLevel, format: Config['log.file.formatter.level_format']): string {
  if (format === '') return level
  const name = levelNames[level][format.endsWith('3') ? 3 : format.endsWith('4') ? 4 : 'full']
  return format.startsWith('uc') ? name.toUpperCase() : name
}

/** Reads `a:b c`, where `c` stands for `c:c`. */
function pairsOf(text: string): Map<string, string> {
  const pairs = text.matchAll(/([^\s:]+)(?::(\S+))?/g)
  return new Map(pairs.map(([, name = '', value = name]) => [name, value]))
}

function mapFields(fields: Record<string, unknown>, map: ReadonlyMap<string, string>): object {
  const others = map.get('*') === '-' ? [] : Object.keys(fields).filter((name) => !map.has(name))
  const kept = [...map.keys(), ...others].filter((name) => map.get(name) !== '-')
  return Object.fromEntries(kept.map((name) => [map.get(name) ?? name, fields[name]]))
}
