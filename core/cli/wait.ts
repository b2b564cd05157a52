// Waits for a state of the cluster, while its nodes restart and its lead moves.

import { CliError, exitCodes } from './errors.ts'
import { pause } from './pause.ts'
import type { Call } from './verb.ts'

const lookMs = 100

/**
 * Waits until `findObstacle` finds none, or fails with `exitCode` after the timeout. A node that starts, or has
 * no leader, is an obstacle too.
 */
export async function waitWhile(
  { timeoutMs }: Call,
  exitCode: number,
  findObstacle: () => Promise<string | undefined>,
): Promise<undefined> {
  const deadline = performance.now() + timeoutMs
  for (; ; await pause(lookMs)) {
    const obstacle = await findObstacle()
      .catch(asObstacle)
      // A node that has just come back refuses the first login, which lacks its new token.
      .catch(() => findObstacle().catch(asObstacle))
    if (obstacle === undefined) return undefined
    if (performance.now() >= deadline)
      throw new CliError(`the wait has ended after ${timeoutMs / 1000} s: ${obstacle}`, exitCode)
  }
}

const passingCodes: readonly number[] = [exitCodes.unavailable, exitCodes.tryLater]

/** Throws an error that will not pass by itself. */
function asObstacle(error: unknown): string {
  if (error instanceof CliError && passingCodes.includes(error.exitCode)) return error.message
  throw error
}
