// Follows a job on the messages of a queue or stream until it ends, and says what became of it.

import type { Item } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Call, Option, Result } from '../verb.ts'
import { numberFrom } from './number-argument.ts'
import { itemsOf, numberAt } from './overview.ts'

export const searchOption: Option = {
  value: 'text',
  about: 'only messages that have this text in the body, an id or a header',
}
export const rateOption: Option = {
  value: 'number',
  about: 'how many messages a second (as fast as possible)',
}

const interrupted = 'the job was interrupted, since the broker has restarted or changed its leader'

export function positiveOption(call: Call, name: string): number | undefined {
  const value = call.option(name)
  return value === undefined ? undefined : numberFrom(1, value)
}

/** Replaces the last such line. Only a terminal gets it. */
export function showProgress({ quiet }: Call, line: string): void {
  if (process.stderr.isTTY && !quiet) process.stderr.write(`\r${line}\x1b[K`)
}

/** `begun` is what the request to `at` has answered. */
export async function followJob(call: Call, at: string, begun: Item): Promise<Result> {
  let job = begun
  try {
    while (job['running'] === true) {
      showProgress(call, `${countsOf(job)}, ${numberAt(job, 'left')} left`)
      await pause(200)
      const found = await call.api.item(at)
      if (found['action'] !== job['action']) throw new CliError(interrupted, exitCodes.tryLater)
      job = found
    }
  } catch (error) {
    if (error instanceof CliError) error.message += howToGoOn(job)
    throw error
  } finally {
    showProgress(call, '')
  }
  const fate = job['action'] === 'replay' ? 'left out' : 'stay'
  const reasons = itemsOf(job['skipped_because']).map(
    ({ count, text }) => `\n${count} ${fate} because ${text}`,
  )
  const text = countsOf(job) + reasons.join('')
  const cause = (job['ended_because'] as Item | undefined)?.['text']
  if (job['stopped'] !== true && cause === undefined) return { text, value: job }
  const how = cause === undefined ? 'Stopped before its end' : `Ended early, because ${cause}`
  return { text: `${how}: ${text}${howToGoOn(job)}`, value: job, exitCode: exitCodes.tryLater }
}

function countsOf(job: Item): string {
  const { action } = job
  const done = action === 'replay' ? 'replayed' : action === 'delete' ? 'deleted' : 'moved'
  const skipped = numberAt(job, 'skipped')
  const moved = `${numberAt(job, 'moved')} messages ${done}`
  if (skipped === 0) return moved
  return `${moved}, ${skipped} cannot be ${done}${action === 'replay' ? '' : ' and stay'}`
}

/** Any other job takes its messages out of the queue, so the same command goes on by itself. */
function howToGoOn(job: Item): string {
  const [next, left] = [numberAt(job, 'next'), numberAt(job, 'left')]
  if (job['action'] !== 'replay' || left === 0) return ''
  return `\nThe rest of the range is --from ${next} --to ${next + left - 1}`
}
