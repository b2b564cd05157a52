// Reads the files of a backend again and again, so that a renewed certificate or key needs no restart.

import { isDeepStrictEqual } from 'node:util'
import type { Warn } from './backend.ts'

/** Files are read at most once a second, however many clients log in. */
const checkMs = 1000

/**
 * Returns a function that gives the same object until the files have changed. Throws if they are unusable now.
 * If they become so later, the last usable ones stay. `setting` names them in the warning.
 */
export function renewedFiles<Contents, T>(
  setting: string,
  read: () => Contents,
  parse: (contents: Contents) => T,
  warn: Warn,
): () => T {
  let contents = read()
  let current = parse(contents)
  let checkedAt = performance.now()
  let problem = ''
  return () => {
    if (performance.now() - checkedAt < checkMs) return current
    checkedAt = performance.now()
    try {
      const latest = read()
      if (!isDeepStrictEqual(latest, contents)) current = parse(latest)
      contents = latest
      problem = ''
    } catch (error) {
      const { message } = error as Error
      if (message !== problem)
        warn(`the files of ${setting} are unusable, so the old ones stay: ${message}`)
      problem = message
    }
    return current
  }
}
