// Parts of the sentences about problems.

const format = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })

/** `12,345`. */
export function digits(number: number): string {
  return format.format(number)
}

/** `1 message`, `12,345 messages`. */
export function count(number: number, noun: string): string {
  return `${digits(number)} ${noun}${number === 1 ? '' : 's'}`
}

/** `1 message waits`, `12,345 messages wait`. */
export function waiting(messages: number): string {
  return `${count(messages, 'message')} wait${messages === 1 ? 's' : ''}`
}

/** `45 seconds`, `12 minutes`, `3 hours`. */
export function duration(ms: number): string {
  const [unitMs, unit] = units.find(([least]) => ms >= 2 * least) ?? [1000, 'second']
  return count(Math.max(1, Math.round(ms / unitMs)), unit)
}

/** `just now`, `in the last 12 minutes`. */
export function lately(ms: number): string {
  return ms < 10_000 ? 'just now' : `in the last ${duration(ms)}`
}

const units = [
  [86_400_000, 'day'],
  [3_600_000, 'hour'],
  [60_000, 'minute'],
] as const

interface Named {
  readonly kind: 'queue' | 'exchange'
  readonly name: string
  readonly vhost: { readonly name: string }
}

/** `queue 'orders'`, with its vhost if that is not the default one. */
export function named({ kind, name, vhost }: Named): string {
  const subject = name === '' ? 'the default exchange' : `${kind} '${name}'`
  return vhost.name === '/' ? subject : `${subject} in vhost '${vhost.name}'`
}

/** The same at the beginning of a sentence. */
export function subject(record: Named): string {
  const text = named(record)
  return text.charAt(0).toUpperCase() + text.slice(1)
}
