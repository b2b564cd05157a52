// Checks what tests pass in. JavaScript and HTTP have no compiler, and a misspelt option that is ignored makes
// a test pass for the wrong reason.

import type { Duration } from './api.ts'

const unitMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}
const part = /(\d+(?:\.\d+)?)\s*(ms|s|m|h|d)\s*/g

/** Whole milliseconds. */
export function durationMs(duration: Duration): number {
  const ms = typeof duration === 'string' ? parseDuration(duration) : duration
  if (Number.isFinite(ms) && ms >= 0) return Math.round(ms)
  throw new RangeError(
    `'${duration}' is not a duration: give milliseconds as a number, or a text such as '30s' or '1h30m'`,
  )
}

function parseDuration(text: string): number {
  if (text === '' || text.replace(part, '') !== '') return Number.NaN
  let ms = 0
  for (const [, count, unit = ''] of text.matchAll(part)) ms += Number(count) * Number(unitMs[unit])
  return ms
}

export function checkOptions<T extends object>(options: T, known: readonly (keyof T)[]): void {
  const names = known.join(', ')
  if (typeof options !== 'object') throw new RangeError(`expected an object with some of ${names}`)
  const unknown = Object.keys(options).find((key) => !known.includes(key as keyof T))
  if (unknown !== undefined) throw new RangeError(`unknown option '${unknown}': there are ${names}`)
}

/** An option that is not given is valid. */
export function checkChoice(
  name: string,
  value: string | undefined,
  choices: readonly string[],
): void {
  if (value === undefined || choices.includes(value)) return
  throw new RangeError(`${name} must be '${choices.join("' or '")}', not '${value}'`)
}

export function checkCount(name: string, value: number | undefined, least: number): void {
  if (value === undefined || (Math.floor(value) === value && value >= least)) return
  throw new RangeError(`${name} must be a whole number from ${least} on, not '${value}'`)
}
