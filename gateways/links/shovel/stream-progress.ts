// Follows how far a shovel has come in a stream that does not store its place, so that it skips nothing when it
// reconnects. This is in memory only.

import { integerOf } from '../../../shared/message/value.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Source } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'
import { offsetHeaderOf } from './stream-place.ts'

export class StreamProgress {
  /** The offset at which the next attempt begins. Undefined until a message of a stream has come. */
  private next: number | undefined
  private isQueue = false

  /** Where `attempt` has to begin, if not where the definition says. */
  startOf(attempt: Attempt): number | undefined {
    if (this.isQueue || this.next === undefined) return undefined
    // Messages keep their offsets on the way from a stream to a queue, which refuses a consumer that names one.
    attempt.defer(() => {
      this.isQueue = /stream-offset|\bfilter/i.test(attempt.reason)
    })
    return this.next
  }

  /** Returns a source that notes what is settled. Without `isSettling`, all that has come counts as that. */
  follow({ host, title }: Attempt, source: Source, isSettling: boolean): Source {
    const unsettled: number[] = []
    const note = (message: LinkMessage): void => {
      const offset = Number(integerOf(offsetHeaderOf(message)))
      this.isQueue = !Number.isSafeInteger(offset) || offset < 0
      if (this.isQueue) return
      if (this.next === undefined) host.log.warn(`${title} ${warning}`)
      if (!isSettling) this.next = offset + 1
      else if (unsettled.push(offset) === 1) this.next = offset
    }
    return {
      start: (sink) =>
        source.start({
          onMessage: (message) => {
            if (!this.isQueue) note(message)
            sink.onMessage(message)
          },
        }),
      // Nothing of a stream is refused here, since StreamRetries and webhooks try again by themselves.
      settle: (count, settlement) => {
        const last = unsettled.splice(0, count).at(-1)
        if (last !== undefined) this.next = last + 1
        source.settle(count, settlement)
      },
      stop: () => source.stop(),
      setPaused: (isPaused) => source.setPaused(isPaused),
    }
  }
}

const warning =
  'seems to read a stream that does not store its place: after a restart of the broker or a change ' +
  'of its definition, it skips what it has not forwarded until then'
