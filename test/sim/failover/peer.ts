// Connects a shard with one of another leader through the real journal, as core/cluster/node/peer-connection.ts does.

import { PeerJournal } from '../../../core/cluster/failover/peer-journal.ts'
import { Arena } from '../../../shared/bus/arena.ts'
import { Bridge, standInEnds } from '../../../shared/bus/bridge.ts'
import { createDoorbell } from '../../../shared/bus/doorbell.ts'
import type { ShardStart } from '../../../shared/bus/mail.ts'
import type { Process, Scheduler, Task } from './scheduler.ts'
import { Wire } from './wire.ts'
import { runBridge } from './world.ts'

export class SimPeer {
  readonly shard: number
  readonly peer: number
  link: Wire | undefined
  private readonly journal: PeerJournal
  private readonly local: Wire
  private readonly start: (task: Task) => void

  constructor(
    scheduler: Scheduler,
    leader: Process,
    { shard, arena, toShards, fromShards }: ShardStart,
    peer: number,
  ) {
    this.shard = shard
    this.peer = peer
    this.journal = new PeerJournal(shard, peer)
    this.local = new Wire(scheduler.random)
    this.start = (task) => scheduler.start(leader, task)
    const ring = {
      id: 2 ** 28,
      toShard: toShards[peer] as SharedArrayBuffer,
      fromShard: fromShards[peer] as SharedArrayBuffer,
      pins: new SharedArrayBuffer(new Arena(arena).slabCount * 4),
    }
    const bell = createDoorbell()
    const ends = standInEnds({
      arena,
      rings: [ring],
      shardBell: bell,
      bell,
      onSlabsFreed: () => {},
    })
    runBridge(scheduler, leader, new Bridge(this.local.other, ends, () => {}), this.local.other)
    this.start(
      this.local.read((chunk) => {
        this.journal.fromShard.push(chunk)
        this.flush()
      }),
    )
  }

  get isQuiet(): boolean {
    return this.journal.isQuiet
  }

  /** Replaces the link to the other leader. */
  use(link: Wire): void {
    this.drop()
    this.link = link
    this.start(this.read(link, this.journal.attach()))
    this.flush()
  }

  beginAbsence(): void {
    this.drop()
    this.journal.beginAbsence()
    this.flush()
  }

  leave(): void {
    this.journal.leave()
    this.flush()
  }

  private *read(link: Wire, reader: PeerJournal['fromShard']): Task {
    yield* link.read((chunk) => {
      if (this.link === link) reader.push(chunk)
      this.flush()
    })
    if (this.link === link) this.drop()
  }

  private drop(): void {
    if (this.link === undefined) return
    this.link.end()
    this.link = undefined
    this.journal.detach()
    this.flush()
  }

  private flush(): void {
    const toPeer = this.journal.toPeer.take()
    this.link?.writeAll(toPeer)
    this.local.writeAll(this.journal.toShard.take())
  }
}
