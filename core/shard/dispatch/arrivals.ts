// Accepts the messages that other shards forward to queues of this shard.

import { EntryFlag, entryWords, extentWords, forwardEntryAt } from '../../../shared/bus/wire.ts'
import { timeOf } from '../../../shared/clock.ts'
import { furtherKeysOf } from '../../../shared/message/further-keys.ts'
import type { MessageTarget, Queue } from '../../model/queue/queue.ts'
import type { Destinations } from '../state/destinations.ts'
import { newDestinations } from '../state/destinations.ts'
import type { PeerLink } from '../state/peer-link.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Dispatcher } from './dispatch.ts'

/**
 * Moves and dead letters are refused if none of their targets on this shard is left, so that the queue that they
 * come from can keep them. A publish is confirmed then, like any that has no route.
 */
const fromQueue: number = EntryFlag.moved | EntryFlag.died

/** Stands for a queue that was deleted with `if-empty` while the message was on its way to it. */
const deletedAsEmpty: MessageTarget = {
  id: 0,
  durable: false,
  logsAll: false,
  logPosition: 0,
  refused: true,
  accept: (_words, _e, _flags, row) => row,
}

/** Returns the reply queue with the given id, if the routing key is its name. */
type ReplyQueueLookup = (key: string, id: number) => Queue | undefined

export class Arrivals {
  /**
   * No slab was free for the last message. Freed slabs wake nobody, so the shard has to try again
   * by itself.
   */
  starved: boolean
  private readonly state: ShardState
  private readonly dispatcher: Dispatcher
  private readonly findReplyQueue: ReplyQueueLookup
  /**
   * The targets of the current message. The object is reused, so that no message needs a new one.
   */
  private readonly to: Destinations

  constructor(state: ShardState, dispatcher: Dispatcher, findReplyQueue: ReplyQueueLookup) {
    this.starved = false
    this.state = state
    this.dispatcher = dispatcher
    this.findReplyQueue = findReplyQueue
    this.to = { ...newDestinations(), needsRoom: true }
  }

  // HOT: once per message from another shard
  /**
   * Handles the forward record at index `i`. Returns false, without any effect, if there is no room
   * for the message yet, or if this shard has not heard of one of its queues yet.
   */
  take(peer: PeerLink, i: number): boolean {
    const { clock, copier, messages } = this.state
    const { words } = peer.in
    const e = i + forwardEntryAt
    const flags = words[i + 2] as number
    if (!this.findTargets(peer, words, e)) return false
    const receipt = words[i + 1] === 1 ? peer.arrivalReceipt : undefined
    if (this.to.local.length === 0 && (flags & fromQueue) !== 0) {
      this.starved = false
      receipt?.placed(0, 0, true, false)
      return true
    }
    // The copy may need one extent more than the original.
    if (!this.dispatcher.hasRoom(this.to, words, e, flags, 1)) return false
    this.starved = !copier.copy(words, e)
    if (this.starved) return false
    messages.arrival = timeOf(words[i + 3] as number, clock.now)
    this.dispatcher.send(this.to, copier.words, 0, flags, -1, receipt)
    copier.close()
    return true
  }

  /**
   * Sets `to` to the queues that the record names. Queues that were deleted meanwhile are left out,
   * unless that relied on their being empty. False if the declaration of one is still on its way here.
   */
  private findTargets(peer: PeerLink, words: Int32Array, e: number): boolean {
    const { queues, topology } = this.state
    const { to } = this
    const idsAt = e + entryWords + (words[e + 6] as number) * extentWords
    const end = idsAt + (words[idsAt] as number)
    let count = 0
    to.durable = 0
    to.logsAll = false
    for (let k = idsAt + 1; k <= end; k++) {
      const id = words[k] as number
      const queue =
        id < 0 ? this.replyQueueOf(words, e, id) : (queues.get(id) ?? this.historyOf(peer, id))
      if (queue === undefined && topology.isFutureId(id)) return false
      if (queue === undefined && queues.seals.wasFoundEmpty(id)) to.local[count++] = deletedAsEmpty
      if (queue === undefined) continue
      to.local[count++] = queue
      if (queue.durable) to.durable++
      if (queue.logsAll) to.logsAll = true
    }
    // Setting the length to 0 first would free the memory of the array for each message.
    if (to.local.length !== count) to.local.length = count
    return true
  }

  private historyOf({ shard }: PeerLink, id: number): MessageTarget | undefined {
    return this.state.histories.byId.get(id)?.targetFor(shard)
  }

  /**
   * The reply queue with this id, if the message is addressed to it. The shard that has forwarded it knows
   * only the routing key and cannot check the secret in it, so a client may have guessed the rest.
   */
  private replyQueueOf(words: Int32Array, e: number, id: number): Queue | undefined {
    const bytes = this.state.arena.slab(words[e] as number)
    const at = words[e + 1] as number
    const extraAt = at + (words[e + 2] as number)
    const keyAt = at + 2 + (bytes[at] as number)
    const key = bytes.toString('utf8', keyAt, extraAt)
    let queue = this.findReplyQueue(key, id)
    if (queue !== undefined) return queue
    for (const each of furtherKeysOf(bytes, extraAt, words[e + 3] as number))
      queue ??= this.findReplyQueue(each, id)
    return queue
  }
}
