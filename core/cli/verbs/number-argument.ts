// Whole numbers among the arguments and options of a verb.

import { usageError } from '../errors.ts'

export function numberFrom(least: number, text: string): number {
  const number = Number(text)
  if (/^\d+$/.test(text) && number >= least) return number
  throw usageError(`'${text}' is not a number from ${least}`)
}
