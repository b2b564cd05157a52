// Messages that a gateway copies to many MQTT subscribers with QoS 0.
//
// To the shard, such a message is one delivery. To the gateway it is thousands, so a publisher that never waits
// would keep that thread busy for many seconds. The gateway therefore says which filters have many subscribers.
// Their messages count as fan-outs (see FanOutScheduler), and only so many may wait to be written to sockets.

import { topicToRoutingKey } from '../../../shared/message/native-part.ts'
import { TextMap } from '../../../shared/text-map.ts'
import { UnwrittenBytes } from '../../model/queue/unwritten-bytes.ts'
import { TopicTrie } from '../../model/routing/topic-trie.ts'
import type { ShardState } from '../state/shard-state.ts'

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
export class Broadcasts {
  readonly unwritten: UnwrittenBytes
  private readonly filters: TextMap<PopularFilter> = new TextMap()
  private readonly trie: TopicTrie<PopularFilter> = new TopicTrie()

  constructor(state: ShardState, askGateway: () => void) {
    const limit = { bytesMax: unwrittenBytesMax, patienceMs: writtenWithinMs }
    this.unwritten = new UnwrittenBytes(state, limit, askGateway)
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
    this.unwritten.add(subscribers * (headBytes + bodySize))
    this.unwritten.askIfDue()
  }
}
