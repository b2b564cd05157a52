// No alarm stops consumers, but each delivery takes memory until it is settled, and keeps its message from leaving
// for the disk. So a consumer may hold only as much as is still free. One that takes all that it can gets about half
// of the room, the next one half of the rest, and none needs to know of the others.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { Consumer } from './consumer.ts'
import { Block } from './consumer.ts'
import type { DeliveryHolder } from './delivery-holder.ts'
import type { Queue } from './queue.ts'

/** The rows of a delivery in the tables of the shard and the gateway, which grow by doubling. */
export const bytesPerDelivery = 256
/** Deliveries leave this share of the room for messages to publishers. */
const publishersShare = 0.25
/**
 * An alarm may end only by consumers, so they can hold this much beyond the watermark. Those that have set a limit
 * themselves get more, since they may acknowledge only when it is reached.
 */
const leastBytes = { unlimited: 1024 * 1024, limited: 16 * 1024 * 1024 }
/** Of what is left until the memory is critical, those bytes take at most this share. */
const lastShare = 1 / 8
const resumeMs = 100

/** A shard has one. */
export class DeliveryMemory {
  /** Any consumer may hold so many bytes. */
  private allowedBytes = Number.POSITIVE_INFINITY
  /** What is left until the memory is critical. */
  private lastBytes = Number.POSITIVE_INFINITY
  private readonly arena: Arena
  private readonly onPause: (consumer: Consumer) => void
  private readonly paused: Set<Consumer> = new Set()
  private resumeAt = 0

  constructor(arena: Arena, onPause: (consumer: Consumer) => void) {
    this.arena = arena
    this.onPause = onPause
  }

  /** Called at the beginning of each turn. */
  look(now: number): void {
    const { arena, paused } = this
    const used = arena.used() * arena.slabBytes
    this.lastBytes = arena.criticalRoomBytes() - used
    this.allowedBytes = Math.max(
      (1 - publishersShare) * arena.roomBytes() - used,
      Math.min(leastBytes.unlimited, lastShare * this.lastBytes),
    )
    if (paused.size === 0 || now < this.resumeAt) return
    this.resumeAt = now + resumeMs
    for (const consumer of paused) {
      if (consumer.ended) paused.delete(consumer)
      else this.resumeIfBelow(consumer)
    }
  }

  // HOT: once per delivery that must be acknowledged
  /** Called after a delivery, so each consumer can have one however short the memory is. */
  pauseIfBeyond(consumer: Consumer): void {
    if (!this.isBeyond(consumer)) return
    ;(consumer.queue as Queue).consumers.block(consumer, Block.memory)
    this.paused.add(consumer)
    this.onPause(consumer)
  }

  resumeIfBelow(consumer: Consumer): void {
    if (this.isBeyond(consumer)) return
    this.paused.delete(consumer)
    ;(consumer.queue as Queue).unblock(consumer, Block.memory)
  }

  /** Whether `getter`, who has the unsettled answers to `basic.get` of one queue, must get no further one. */
  refusesGet(getter: DeliveryHolder): boolean {
    const held = (getter.queue as Queue).unackedBytes + getter.unacked * bytesPerDelivery
    return getter.unacked > 0 && held > Math.max(leastBytes.limited, this.lastBytes)
  }

  private isBeyond({ heldBytes, prefetch, link, channel }: Consumer): boolean {
    if (heldBytes === 0 || heldBytes <= this.allowedBytes) return false
    const isLimited = prefetch !== 0 || link !== undefined || channel.tokenMode
    return !isLimited || heldBytes > Math.min(leastBytes.limited, lastShare * this.lastBytes)
  }
}
