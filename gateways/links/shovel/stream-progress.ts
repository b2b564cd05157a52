// Follows how far a shovel has come in a stream that does not store its place, so that it skips nothing after a
// reconnect or a restart.
//
// An offset means nothing in a stream that was deleted and declared again, and no protocol names a stream's
// incarnation. So before it goes on at an offset, the shovel looks at the oldest message. If that is the one which it
// knows, or a later one, it connects again at its offset. Otherwise the stream is new, and it reads on from there.

import { createHash } from 'node:crypto'
import { integerOf } from '../../../shared/message/value.ts'
import type { ConsumeOptions } from '../ends/broker-client.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Source } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'
import type { Head, StoredPlace } from './stored-place.ts'
import { isOffsetRefusal, offsetHeaderOf } from './stream-place.ts'

export type Listeners = Pick<ConsumeOptions, 'onRefused' | 'onStarted'>

/** Opens the source at an offset or a time, or where the definition says if `start` is undefined. */
type Open = (start: number | Date | undefined, listeners: Listeners) => Promise<Source>

export class StreamProgress {
  private readonly place: StoredPlace
  /** Without settlements, all that has come counts as forwarded. */
  private readonly isSettling: boolean
  private isQueue = false
  /** The attempt before this one has found the stream to be the same. */
  private isChecked = false

  constructor(place: StoredPlace, isSettling: boolean) {
    this.place = place
    this.isSettling = isSettling
  }

  /** Returns a source that notes what is settled. `names` are those that a refusal may quote. */
  async open(attempt: Attempt, names: readonly unknown[], open: Open): Promise<Source> {
    const offset = await this.place.read()
    const looksFirst = offset !== undefined && !this.isChecked && this.isSettling
    this.isChecked = false
    attempt.defer(() => this.place.flush())
    // No offset is known before the first message, so until then the shovel goes on at the time when it began.
    const { beginning } = this.place
    const start = looksFirst ? 0 : (offset ?? (beginning && new Date(beginning.at)))
    const at = attempt.host.wall()
    const onStarted = (): void => {
      if (!this.isQueue) this.place.begin({ at, name: '' })
    }
    // Messages keep their offsets on the way from a stream to a queue, which refuses a consumer that names one.
    const onRefused = (text: string): void => {
      if (start === undefined || !isOffsetRefusal(text, names)) return
      this.onQueue()
      attempt.end('stopped')
    }
    const source = await open(start, { onRefused, onStarted })
    if (offset !== undefined && !looksFirst)
      attempt.host.log.info(`${attempt.title} goes on at offset ${offset} of its source`)
    return this.follow(attempt, source, looksFirst)
  }

  /** For a stream that stores the place itself, under `name`. `open` hears whether it should have one. */
  async openNamed(
    attempt: Attempt,
    name: string,
    open: (resumes: boolean, listeners: Listeners) => Promise<Source>,
  ): Promise<Source> {
    const { place } = this
    await place.read()
    attempt.defer(() => place.flush())
    const onStarted = (): void => place.begin({ at: attempt.host.wall(), name })
    return open(place.beginning?.name === name, { onStarted })
  }

  private follow(attempt: Attempt, source: Source, looksFirst: boolean): Source {
    const { isSettling, place } = this
    const unsettled: number[] = []
    let isAtHead = looksFirst
    const note = (message: LinkMessage): void => {
      const offset = Number(integerOf(offsetHeaderOf(message)))
      if (!Number.isSafeInteger(offset) || offset < 0) this.onQueue()
      else if (isAtHead && !this.isNewStream(attempt, { offset, digest: digestOf(message) })) {
        this.isChecked = true
        attempt.end('stopped')
      } else if (!isSettling) place.set(offset + 1)
      else {
        if (unsettled.push(offset) === 1) place.set(offset)
        // With its first place, the shovel has to get to know the stream.
        if (place.head === undefined) attempt.end('stopped')
      }
      isAtHead = false
    }
    return {
      start: (sink) => {
        source.start({
          onMessage: (message) => {
            if (!this.isQueue && attempt.ending === undefined) note(message)
            if (attempt.ending === undefined || !isSettling) sink.onMessage(message)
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

  /** Remembers the head. Retention only ever makes it a later one. */
  private isNewStream({ host, title }: Attempt, head: Head): boolean {
    const { digest, offset } = this.place.head ?? head
    this.place.setHead(head)
    if (head.offset > offset || (head.offset === offset && head.digest === digest)) return false
    host.log.warn(`${title}: its stream was made anew, so it begins at the first message`)
    return true
  }

  private onQueue(): void {
    this.isQueue = true
    this.place.clear()
  }
}

/** Headers are left out, since brokers add their own. */
function digestOf(message: LinkMessage): string {
  const { messageId, timestamp } = message.properties()
  return createHash('sha256')
    .update(`${messageId} ${timestamp} `)
    .update(message.body.bytes())
    .digest('base64')
}
