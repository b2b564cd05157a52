// On the leader of a cluster, a delivery from a quorum queue leaves the shard only when the log has committed it, so
// that the next leader knows of it. The records for a gateway keep their order, so all later ones wait with it.

import type { Lane } from '../../shared/bus/lane.ts'
import type { Log } from '../model/log/log.ts'

/** The records of a lane up to `total` may leave when the log has reached `position`. */
interface Batch {
  readonly position: number
  total: number
}

type GateLog = Pick<Log, 'committedUpTo' | 'deliveryBarrier'>

export class DeliveryGate {
  /** What is written to a lane now leaves when the log has reached this position; -1 if that is not known yet. */
  position = 0
  private readonly log: GateLog
  private readonly held: WeakMap<Lane, Batch[]> = new WeakMap()

  constructor(log: GateLog) {
    this.log = log
  }

  get isClosed(): boolean {
    return this.position < 0 || this.position > this.log.committedUpTo
  }

  /** To be called after deliveries, before lanes are flushed. */
  update(): void {
    this.position = this.log.deliveryBarrier()
  }

  /** Takes the place of `Lane.flush`. */
  flush(lane: Lane): void {
    if (!this.isClosed) {
      this.held.delete(lane)
      lane.flush()
      return
    }
    const { position, log } = this
    const batches = this.held.get(lane) ?? []
    this.held.set(lane, batches)
    lane.writeWaiting()
    const last = batches.at(-1)
    if (last?.position === position) last.total = lane.ring.total
    else if (position >= 0) batches.push({ position, total: lane.ring.total })
    let due: Batch | undefined
    while (batches[0] !== undefined && batches[0].position <= log.committedUpTo)
      due = batches.shift()
    if (due !== undefined) lane.flushUpTo(due.total)
  }
}
