import { writeFileSync } from 'node:fs'

/** Sets how far the wall clock is ahead in all processes that were started with the returned environment. */
export function shiftClock(file: string, ms: number): Record<string, string> {
  writeFileSync(file, String(ms))
  return {
    CLOCK_SHIFT_FILE: file,
    NODE_OPTIONS: `--require "${import.meta.dirname}/shifted-clock.cjs"`,
  }
}
