// What the two ways to read a stream of the old broker have in common.

import { setTimeout } from 'node:timers/promises'
import type { Attempt } from '../../runtime/attempt.ts'

/** It writes all that comes into the stream here. */
export interface Reader {
  /** Resolves when it has written all that the old broker has now. */
  catchUp(): Promise<void>
}

/** Throws when the attempt has ended, and so ends the loop that waits. */
export async function pause(attempt: Attempt, ms = 10): Promise<void> {
  await setTimeout(ms, undefined, { ref: false })
  if (attempt.ending !== undefined) throw new Error(attempt.reason || 'the migration was stopped')
}
