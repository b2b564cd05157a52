// Divides the memory that the node may use: the heaps, the arena for messages, and nats-server.

import type { ArenaMemory } from '../../../shared/bus/arena.ts'
import { createArena } from '../../../shared/bus/arena.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { limitKeptMemory } from '../../../shared/system/allocator.ts'
import { availableBytes, highWatermarkBytes } from '../config/available-memory.ts'

const mebibyte = 1024 * 1024

export interface HeapLimits {
  readonly maxOldGenerationSizeMb: number
  readonly maxYoungGenerationSizeMb: number
}

/** How large the heap of one thread may grow; core/main.ts repeats this. */
export function heapLimits(config: Config): HeapLimits {
  const available = availableBytes(config)
  const critical = criticalBytes(highWatermarkBytes(config, available), available)
  const mebibytes = available / 2 ** 20
  return {
    // The limit of Node.js is at most half of the memory, and at most 4 GB, so a full heap would end the node before
    // the watermark could block publishers.
    maxOldGenerationSizeMb: Math.max(0.75 * mebibytes, critical / 2 ** 20),
    // Node.js allows four times as much, which a burst of connections fills.
    maxYoungGenerationSizeMb: Math.min(48, (3 * mebibytes) / 256),
  }
}

/** Has to be called once for the process of a node. */
export function limitAllocator(config: Config): void {
  limitKeptMemory(highWatermarkBytes(config, availableBytes(config)), process.env)
}

/** Beyond so many bytes the node would soon run out of memory: a quarter of the way from the watermark to the end. */
export function criticalBytes(watermark: number, available: number): number {
  return watermark + Math.max(0, available - watermark) / 4
}

/**
 * How much publishers may still send before the alarm is noticed and blocks them. Memory is looked at
 * every 250 ms, and this is twice what the loopback interface carries in that time.
 */
const overshootBytes = 512 * 1024 * 1024

/** The size of the arena. It is larger than the watermark, so the alarm comes before the arena is full. */
export function arenaBytes(watermark: number, available: number): number {
  return Math.max(overshootBytes, Math.min(watermark + overshootBytes, Math.floor(available * 0.9)))
}

/**
 * The size of the arena in each of `count` gateway processes of a cluster node. No alarm stops the copies for consumers there, so
 * they have to fit beside a broker that is at its watermark. But the largest message has to pass in both directions.
 */
export function nodeGatewayArenaBytes(config: Config, count: number): number {
  const available = availableBytes(config)
  const watermark = highWatermarkBytes(config, available)
  const least = 2 * config.max_message_size + 96 * mebibyte
  const bytes = Math.max(least, Math.floor((available - watermark) / 2 / count))
  return Math.min(bytes, arenaBytes(watermark, available))
}

/** The soft limit of a node's nats-server. It counts for the alarm, and an idle server keeps its garbage for minutes. */
export function natsServerBytes(config: Config): number {
  const share = Math.floor(highWatermarkBytes(config, availableBytes(config)) / 5)
  return Math.min(Math.max(share, 64 * mebibyte), 512 * mebibyte)
}

/** Reserves the arena. If the system refuses so much address space, half of it is tried, and so on. */
export function reserveArena(
  bytes: number,
  create: (size: number) => ArenaMemory = createArena,
): ArenaMemory {
  for (let size = bytes; ; size = Math.floor(size / 2)) {
    try {
      return create(size)
    } catch (error) {
      if (!(error instanceof RangeError) || size < overshootBytes / 8) throw error
    }
  }
}
