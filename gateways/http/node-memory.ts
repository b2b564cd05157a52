// What the memory of the node is used for, with RabbitMQ's names where they mean the same.

import { readFileSync } from 'node:fs'
import { getHeapStatistics } from 'node:v8'
import { residentBytes } from '../../shared/system/resident-bytes.ts'
import type { HttpHost } from '../host/http/http-app.ts'

/** Parts of the resident memory in bytes. Together they are all of it. */
export interface MemoryParts {
  /** Memory for messages that is in use. */
  readonly binary: number
  /** The heap of the thread that answers here, with its copy of what is declared and its statistics. */
  readonly mgmt_db: number
  /** Everything else: code, the heaps of the other threads, and memory for messages that is free again. */
  readonly other_system: number
}

export function readMemoryParts({ port }: HttpHost): MemoryParts {
  const heapTotal = getHeapStatistics().total_heap_size
  return memoryParts(
    residentBytes(readFileSync),
    heapTotal,
    port.arena.used() * port.arena.slabBytes,
  )
}

/** Slabs can be in use without having been filled, so the resident memory is the most that they take. */
export function memoryParts(resident: number, heap: number, slabs: number): MemoryParts {
  const mgmt_db = Math.min(heap, resident)
  const binary = Math.min(slabs, resident - mgmt_db)
  return { binary, mgmt_db, other_system: resident - mgmt_db - binary }
}

/** The field `memory` in bytes. */
export function memoryInBytes(parts: MemoryParts): object {
  return { ...parts, strategy: 'rss', total: { rss: totalOf(parts) } }
}

/** The field `memory` in percent. What there is of a part counts as 1 at least, as in RabbitMQ. */
export function memoryInPercent(parts: MemoryParts): object {
  const total = totalOf(parts)
  const percentages = Object.entries(parts).map(([name, bytes]) => [
    name,
    bytes === 0 ? 0 : Math.max(1, Math.round((bytes / total) * 100)),
  ])
  return { ...Object.fromEntries(percentages), total: 100 }
}

function totalOf({ binary, mgmt_db, other_system }: MemoryParts): number {
  return binary + mgmt_db + other_system
}
