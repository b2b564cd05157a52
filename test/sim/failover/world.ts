// What all parts of a simulated cluster share.

import type { MemoryDisk } from '../../../core/embedded/storage/memory-disk.ts'
import type { Bridge } from '../../../shared/bus/bridge.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { StoredRows } from './metadata.ts'
import type { Process, Scheduler, Task } from './scheduler.ts'
import type { Wire } from './wire.ts'

export interface World {
  readonly scheduler: Scheduler
  readonly config: Config
  /** It stands for the replicated files. All nodes see them at once. */
  readonly disk: MemoryDisk
  readonly registryRows: StoredRows
  /** How many leaders there are. */
  readonly groups: number
  /** Something has happened after which clients may be closed, and messages other than those of QoS 2 may come twice. */
  onDisorder(what: string): void
  /** A leader may go on without a gateway that is alive, which costs its clients their temporary queues. */
  onLateGateway(what: string): void
}

export const arenaBytes: number = 64 * 1024 * 1024
export const failureTimeoutMs = 400

/** `afterEnd` runs when the other side has ended the wire. It has to end this side. */
export function runBridge(
  scheduler: Scheduler,
  process: Process,
  bridge: Bridge,
  wire: Wire,
  afterEnd?: () => Task,
): void {
  function* read(): Task {
    yield* wire.read((chunk) => bridge.onBytes(chunk), afterEnd !== undefined)
    yield* afterEnd?.() ?? []
  }
  scheduler.repeat(process, () => bridge.turn())
  scheduler.start(process, read())
  process.atEnd.push(() => bridge.close())
}
