// Lengths of time as the arguments of streams have them: x-max-age and x-stream-offset.

const dayMs = 86_400_000

const unitMs: Readonly<Record<string, number>> = {
  Y: 365 * dayMs,
  M: 30 * dayMs,
  D: dayMs,
  h: 3_600_000,
  m: 60_000,
  s: 1000,
}

/**
 * The milliseconds in an interval such as `7D`, with the units Y, M, D, h, m and s. Undefined for
 * any other text.
 */
export function intervalMs(text: string): number | undefined {
  const match = /^(\d+)([YMDhms])$/.exec(text)
  const unit = unitMs[match?.[2] ?? '']
  const count = Number(match?.[1])
  return unit === undefined || count === 0 ? undefined : count * unit
}
