// Limits of the JSON that users send, since it goes on to other threads and to the disk.

import { hashedLengthMax } from './text-map.ts'

/** A shard unpacks an object in one piece, while its clients wait. */
const fieldsMax = 65_535

export const longNameProblem: string = `the name of a field may have at most ${hashedLengthMax} characters`

/** Says why an object with these names cannot be used. Undefined if it can. */
export function checkFieldNames(names: readonly string[]): string | undefined {
  if (names.length > fieldsMax) return `an object may have at most ${fieldsMax} fields`
  return names.some((name) => name.length > hashedLengthMax) ? longNameProblem : undefined
}
