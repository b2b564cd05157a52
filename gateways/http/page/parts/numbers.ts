// How the page writes numbers, sizes and times.

const units = ['', ' k', ' M', ' G', ' T']
const byteUnits = [' B', ' KiB', ' MiB', ' GiB', ' TiB']

/** With commas between thousands. Setting up an Intl.NumberFormat would delay the first paint. */
function grouped(value: number): string {
  return String(Math.round(value * 1000) / 1000).replace(/\B(?=(?:\d{3})+(?!\d))/g, ',')
}

/** With three significant digits at most. */
function short(value: number): string {
  return grouped(Number(value.toPrecision(3)))
}

/** 12,345 */
export function count(value: number | undefined): string {
  return value === undefined ? '' : grouped(value)
}

/** 1 message, 12,345 messages */
export function counted(value: number, noun: string): string {
  return `${grouped(value)} ${noun}${value === 1 ? '' : 's'}`
}

/** 1.2 k */
export function shortCount(value: number): string {
  return scaled(value, 1000, units)
}

/** 1.2 k/s. What hardly moves is told as such, and not as nothing. */
export function rate(value: number | undefined): string {
  if (value === undefined || value === 0) return '0/s'
  if (Math.abs(value) < 0.1) return '< 0.1/s'
  return `${scaled(Math.abs(value) < 10 ? Math.round(value * 10) / 10 : Math.round(value), 1000, units)}/s`
}

/** 1.5 MiB */
export function bytes(value: number): string {
  return scaled(value, 1024, byteUnits)
}

/** 1.5 MiB/s */
export function byteRate(value: number | undefined): string {
  return `${bytes(value ?? 0)}/s`
}

function scaled(value: number, step: number, names: readonly string[]): string {
  let index = 0
  let rest = value
  while (Math.abs(rest) >= step && index < names.length - 1) {
    rest /= step
    index++
  }
  return `${short(rest)}${names[index]}`
}

const spans = [
  { ms: 86_400_000, name: 'day' },
  { ms: 3_600_000, name: 'hour' },
  { ms: 60_000, name: 'minute' },
  { ms: 1000, name: 'second' },
] as const

/** As people say it: 3 minutes. */
export function duration(ms: number): string {
  const span = spans.find((each) => ms >= each.ms)
  return span === undefined ? 'less than a second' : counted(Math.floor(ms / span.ms), span.name)
}

/** 1.5 ms, 2.3 s; what takes longer is told as by `duration`. */
export function seconds(value: number): string {
  if (value >= 60) return duration(value * 1000)
  return value >= 1 ? `${short(value)} s` : `${short(value * 1000)} ms`
}

/** 90 seconds, 30 minutes, 1,500 ms: in the largest unit that leaves nothing over. */
export function exactDuration(ms: number): string {
  const span = spans.find((each) => ms >= each.ms && ms % each.ms === 0)
  return span === undefined ? `${grouped(ms)} ms` : counted(ms / span.ms, span.name)
}

/** 17:45:03 */
export function clock(ms: number, withSeconds = true): string {
  return new Date(ms).toTimeString().slice(0, withSeconds ? 8 : 5)
}

/** 2026-01-31 17:45:03, in the reader's zone. */
export function dateAndTime(ms: number): string {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000)
  return `${local.toISOString().split('T')[0]} ${clock(ms)}`
}
