// What an import has left out, as lines of the log.

import type { Log } from '../log.ts'

/** Lines about one import at most; a file can have thousands of things that are left out. */
const warningsMax = 20

export function firstWarnings(warnings: readonly string[]): readonly string[] {
  const more = warnings.length - warningsMax
  return more > 0 ? [...warnings.slice(0, warningsMax), `${more} more like these`] : warnings
}

/** Each line begins with `origin`, which says where the definitions come from. */
export function logWarnings(log: Log, origin: string, warnings: readonly string[]): void {
  for (const warning of warnings) log.warn(`${origin}: ${warning}`)
}
