// Values that RabbitMQ takes for a key, and that Warren's setting has in another form.

const hour = 3_600_000
const timeUnits: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: hour,
  d: 24 * hour,
  w: 7 * 24 * hour,
  f: 14 * 24 * hour,
}

const rows: readonly (readonly [keys: RegExp, respell: (value: string) => string])[] = [
  [/^management\.headers\.frame_options$/, (value) => value.toUpperCase()],
  [/^default_queue_type$/, (value) => value.replace(/^rabbit_(\w+)_queue$/, '$1')],
  [
    /^definitions\.import_backend$/,
    (value) => value.replace(/^rabbit(mq)?_definitions_import_/, ''),
  ],
  [/^loopback_users\./, (value) => (value === 'none' ? 'false' : value)],
  [/^((initial_)?frame_max|default_policies\..+\.max_length_bytes)$/, inBytes],
  [/^default_policies\..+\.(expires|message_ttl)$/, inMilliseconds],
]

export function respellValue(key: string, value: string): string {
  return rows.find(([keys]) => keys.test(key))?.[1](value) ?? value
}

/** For these keys, unlike the limits of memory and disk, RabbitMQ takes `MB` for a power of 1024. */
function inBytes(value: string): string {
  const [, number, unit] = /^(\d*\.?\d+)([KMG]B|[kmg]b)$/.exec(value) ?? []
  if (unit === undefined) return value
  const power = ['kb', 'mb', 'gb'].indexOf(unit.toLowerCase()) + 1
  return String(Math.round(Number(number) * 1024 ** power))
}

/** Reads a sum such as `1d12h`. */
function inMilliseconds(value: string): string {
  const part = /(\d*\.?\d+)(ms|[smhdwf])/g
  if (value.replaceAll(part, '') !== '') return value
  const times = value
    .matchAll(part)
    .map(([, number, unit = '']) => Number(number) * (timeUnits[unit] ?? 0))
  return String(Math.ceil(times.reduce((sum, time) => sum + time, 0)))
}
