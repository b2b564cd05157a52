// Follows how far a shovel has come in a stream that does not store its place, so that it skips nothing after a
// reconnect or a restart.

import { integerOf } from '../../../shared/message/value.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Source } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'
import type { StoredPlace } from './stored-place.ts'
import { isOffsetRefusal, offsetHeaderOf } from './stream-place.ts'

/** Opens the source at `offset`, or where the definition says if that is undefined. */
type Open = (offset: number | undefined, onRefused: (text: string) => void) => Promise<Source>

export class StreamProgress {
  private readonly place: StoredPlace
  /** Without settlements, all that has come counts as forwarded. */
  private readonly isSettling: boolean
  private isQueue = false

  constructor(place: StoredPlace, isSettling: boolean) {
    this.place = place
    this.isSettling = isSettling
  }

  /** Returns a source that notes what is settled. `names` are those that a refusal may quote. */
  async open(attempt: Attempt, names: readonly unknown[], open: Open): Promise<Source> {
    const offset = await this.place.read()
    attempt.defer(() => this.place.flush())
    // Messages keep their offsets on the way from a stream to a queue, which refuses a consumer that names one.
    const source = await open(offset, (text) => {
      if (offset !== undefined && isOffsetRefusal(text, names)) this.onQueue()
    })
    return this.follow(attempt, source, offset)
  }

  private follow(attempt: Attempt, source: Source, start: number | undefined): Source {
    const { isSettling, place } = this
    const unsettled: number[] = []
    const note = (message: LinkMessage): void => {
      const offset = Number(integerOf(offsetHeaderOf(message)))
      if (!Number.isSafeInteger(offset) || offset < 0) this.onQueue()
      else if (!isSettling) place.set(offset + 1)
      else if (unsettled.push(offset) === 1) place.set(offset)
    }
    return {
      start: (sink) => {
        if (start !== undefined)
          attempt.host.log.info(`${attempt.title} goes on at offset ${start} of its source`)
        source.start({
          onMessage: (message) => {
            if (!this.isQueue && attempt.ending === undefined) note(message)
            sink.onMessage(message)
          },
        })
      },
      // Nothing of a stream is refused here, since StreamRetries and webhooks try again by themselves.
      settle: (count, settlement) => {
        const last = unsettled.splice(0, count).at(-1)
        if (last !== undefined && !this.isQueue) place.set(last + 1)
        source.settle(count, settlement)
      },
      stop: () => source.stop(),
      setPaused: (isPaused) => source.setPaused(isPaused),
    }
  }

  private onQueue(): void {
    this.isQueue = true
    this.place.set(undefined)
  }
}
