// Asks before something is lost.

import { CliError, exitCodes } from './errors.ts'
import type { Call } from './verb.ts'

/** Scripts are not asked, and neither is who has given `--yes`. */
export function canAsk(call: Call): boolean {
  return !call.has('yes') && process.stdin.isTTY && process.stderr.isTTY
}

/** Shows the lines and what is lost. Throws unless the user agrees. */
export async function confirmLoss(lines: readonly string[], loss: string): Promise<void> {
  const { createInterface } = await import('node:readline/promises')
  process.stderr.write(`${lines.join('\n')}\n`)
  const terminal = createInterface({ input: process.stdin, output: process.stderr })
  const answer = await terminal.question(`${loss} Type 'delete' to go on: `).catch(() => '')
  terminal.close()
  if (answer.trim() !== 'delete') throw new CliError('nothing was changed', exitCodes.failed)
}
