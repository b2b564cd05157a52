// Stands between the gateway of this node and the shards of whichever node leads. To the gateway, a takeover
// is only a pause.

import type { ThreadReport } from '../../shared/bus/mail.ts'
import { Record } from '../../shared/bus/wire.ts'
import { connectionRefusal } from '../../shared/errors.ts'
import { registryShard } from '../../shared/placement.ts'
import { ItemReader, ItemWriter } from './bridge-items.ts'
import { ReplicaWait } from './replica-wait.ts'
import type { JournalParts } from './shard-journal.ts'
import { ShardJournal } from './shard-journal.ts'

export class SessionJournal {
  readonly toLeader: ItemWriter = new ItemWriter()
  readonly toGateway: ItemWriter = new ItemWriter()
  /** Must get nothing while there is no leader, or while `isRestoring`. */
  readonly fromGateway: ItemReader
  readonly replica: ReplicaWait = new ReplicaWait(() => this.toLeader.meta({ meta: 'askPosition' }))
  private readonly shards: readonly ShardJournal[]
  /** What remains to be done with a new leader. Each step begins when all shards have answered the one before. */
  private steps: ((shard: ShardJournal) => void)[] = []
  private isNew = true
  private localPath = (path: string): string => path

  constructor(shardCount: number, onReport: (report: ThreadReport) => void) {
    const { toLeader, toGateway, replica } = this
    const parts: JournalParts = {
      shards: Array.from({ length: shardCount }, (_, shard) => shard),
      toLeader,
      toGateway,
      replica,
      localPath: (path) => this.localPath(path),
      close: (connection, reason) =>
        this.close(connection, `the cluster has a new leader: ${reason}`),
    }
    const shards = Array.from({ length: shardCount }, (_, shard) => new ShardJournal(shard, parts))
    this.shards = shards
    this.fromGateway = new ItemReader({
      onRecord: (shard, type, record) => shards[shard]?.onGatewayRecord(type, record),
      onControl: (shard, _, request, payload) => shards[shard]?.onGatewayRequest(request, payload),
      onMeta: (meta) => meta.meta === 'report' && onReport(meta.report),
    })
  }

  get isRestoring(): boolean {
    return this.steps.length > 0
  }

  isSettled(): boolean {
    return this.shards.every((shard) => shard.isSettled())
  }

  /**
   * Begins to restore all sessions on a leader that knows none. Returns the reader for what it sends. `localPath`
   * turns a path of that leader into one of this node.
   */
  attach(localPath: (path: string) => string): ItemReader {
    const { shards, toGateway, isNew, replica } = this
    this.localPath = localPath
    replica.onNewLeader()
    toGateway.meta({ meta: 'alarms', alarms: 0 })
    this.isNew = false
    for (const shard of shards) shard.closeIncomplete()
    this.steps = [
      (shard) => shard.restoreConnections(),
      (shard) => shard.restoreConsumers(isNew),
      (shard) => shard.repeatUnanswered(),
    ]
    this.proceed()
    return new ItemReader({
      onRecord: (shard, type, record) => shards[shard]?.onShardRecord(type, record),
      onControl: (shard, type, request, payload) => {
        if (type === Record.control) shards[shard]?.onShardEvent(payload)
        else shards[shard]?.onShardReply(request, payload)
        this.proceed()
      },
      onMeta: (meta) =>
        meta.meta === 'position' ? replica.onLeaderAt(meta) : toGateway.meta(meta),
    })
  }

  /** Closes the connections that read streams from the replica of this node, or are about to. */
  closeStreamReaders(reason: string): void {
    for (const { open } of this.shards)
      for (const { op } of open.streamSubscriptions.values()) this.close(op.connection, reason)
    for (const { connection, pass } of this.replica.takeAll()) {
      if (connection === undefined) continue
      const slot = connection.op.connection
      if (this.shards.some(({ open }) => open.connections.get(slot) === connection))
        this.close(slot, reason)
      pass()
    }
  }

  private proceed(): void {
    while (this.isRestoring && !this.shards.some((shard) => shard.isWaiting)) {
      const step = this.steps.shift()
      for (const shard of this.shards) step?.(shard)
    }
  }

  /** The gateway ignores all later answers for the connection, and closes it on the shards. */
  private close(connection: number, reason: string): void {
    if (this.shards.every(({ open }) => !open.connections.has(connection))) return
    for (const { open } of this.shards) open.removeConnection(connection)
    const error = connectionRefusal('ended', 'CONNECTION_FORCED', reason)
    this.shards[registryShard]?.tellGateway({ event: 'connectionClosed', connection, error })
  }
}
