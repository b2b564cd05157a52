// Messages that a gateway copies to many MQTT subscribers with QoS 0.
//
// To the shard, such a message is one delivery. To the gateway it is thousands, so a publisher that never waits
// would keep that thread busy for many seconds. The gateway therefore says which filters have many subscribers.
// Their messages count as fan-outs (see FanOutScheduler), and only so many may wait to be written to sockets.

import { topicToRoutingKey } from '../../shared/message/native-part.ts'
import { TopicTrie } from '../routing/topic-trie.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { TimerOwner } from '../time/timer-wheel.ts'

/** Bytes that may wait for all subscribers together. With 10,000 of them, each has less than a small block. */
export const unwrittenBytesMax: number = 32 * 1024 * 1024
/** A gateway that hangs must not stop publishers for ever, so its answer is awaited for so many milliseconds. */
export const writtenWithinMs = 5000
/** A topic and the head of a packet take about so many bytes. */
const headBytes = 64

interface PopularFilter {
  readonly subscribers: number
}

/** Those of one gateway in one vhost. */
export class Broadcasts implements TimerOwner {
  private readonly state: ShardState
  private readonly filters: Map<string, PopularFilter> = new Map()
  private readonly trie: TopicTrie<PopularFilter> = new TopicTrie()
  private readonly askGateway: () => void
  private unwrittenBytes = 0
  /** How many of those the gateway was asked about; 0: no question is open. */
  private askedBytes = 0
  private timer = -1

  /** `askGateway` makes the gateway call `onWritten` when it has written all that it was sent. */
  constructor(state: ShardState, askGateway: () => void) {
    this.state = state
    this.askGateway = askGateway
  }

  get isFull(): boolean {
    return this.unwrittenBytes >= unwrittenBytesMax
  }

  /** Undefined: the filter has only a few, or none. */
  setSubscribers(filter: string, subscribers: number | undefined): void {
    const old = this.filters.get(filter)
    if (old !== undefined) this.trie.remove(topicToRoutingKey(filter), old)
    this.filters.delete(filter)
    if (subscribers === undefined) return
    const popular = { subscribers }
    this.filters.set(filter, popular)
    this.trie.add(topicToRoutingKey(filter), popular)
  }

  /** About how many subscribers get a message with this routing key; 0: only a few. */
  subscribersOf(key: string): number {
    if (this.filters.size === 0) return 0
    const bytes = Buffer.from(key)
    const found: PopularFilter[] = []
    this.trie.match(bytes, 0, bytes.length, found)
    return found.reduce((sum, { subscribers }) => sum + subscribers, 0)
  }

  // HOT: once per broadcast
  onSent(subscribers: number, bodySize: number): void {
    this.unwrittenBytes += subscribers * (headBytes + bodySize)
    this.askIfDue()
  }

  onTimer(): number {
    this.timer = -1
    this.onWritten()
    return 1
  }

  onWritten(): void {
    this.stopTimer()
    this.unwrittenBytes -= this.askedBytes
    this.askedBytes = 0
    this.askIfDue()
  }

  stopTimer(): void {
    if (this.timer >= 0) this.state.timers.cancel(this.timer)
    this.timer = -1
  }

  /** The question comes early, so that a publisher whom the gateway keeps up with never waits. */
  private askIfDue(): void {
    if (this.askedBytes > 0 || this.unwrittenBytes < unwrittenBytesMax / 2) return
    this.askedBytes = this.unwrittenBytes
    this.timer = this.state.timers.add(this.state.clock.now + writtenWithinMs, this, 0)
    this.askGateway()
  }
}
