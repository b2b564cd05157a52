// The part of a gateway's journal for the shards that have one leader. While that leader is being replaced, it holds
// what the gateway sends to them, so that the other groups are served meanwhile.

import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import type { ControlOp } from '../../../shared/bus/control.ts'
import { unpack } from '../../../shared/bus/control.ts'
import { Record } from '../../../shared/bus/wire.ts'
import type { AbsenceParts } from './absent-shard.ts'
import { ItemReader, ItemWriter } from './bridge-items.ts'
import type { Detour } from './open-sessions.ts'
import { ReplicaWait } from './replica-wait.ts'
import type { JournalParts } from './shard-journal.ts'
import { ShardJournal } from './shard-journal.ts'
import type { Succession } from './succession.ts'
import { areClientIdsInDoubt } from './succession.ts'

export interface GroupParts
  extends AbsenceParts,
    Pick<JournalParts, 'toGateway' | 'onLastConsumerEnded' | 'withLocalPlace'> {
  readonly shards: readonly number[]
  /** Whether a new leader waits for this gateway (see core/shard/requests/takeover.ts). */
  readonly isAwaited: boolean
  readonly onAlarms: () => void
  /** Has to lead to a call of `proceed`. */
  readonly onProgress: () => void
}

/** A record or request that is held costs about so many bytes besides its own. */
const heldItemBytes = 200

export class GroupJournal {
  readonly toLeader: ItemWriter = new ItemWriter()
  readonly replica: ReplicaWait = new ReplicaWait(
    () => this.toLeader.meta({ meta: 'askPosition' }),
    (isRemote) => {
      for (const [shard, journal] of this.shards)
        journal.tellGateway({ event: 'streamsMoved', shard, isRemote })
    },
  )
  readonly shards: Map<number, ShardJournal> = new Map()
  /** Bits of `Alarm`, as the leader has told them. */
  alarms = 0
  heldBytes = 0
  /** The leader is this node. */
  isLocal = false
  /** It has had no leader for so long that the journal answers in its place, until the next `attach`. */
  isAbsent = false
  /** The way to its first shard for the messages of an absent one. */
  readonly detour: Detour
  private readonly parts: GroupParts
  private readonly held: (() => void)[] = []
  /** What remains to be done with a new leader. Each step begins when all shards have answered the one before. */
  private steps: ((shard: ShardJournal) => void)[] = []
  private isServing = false
  private isNew = true
  /** That of the leader; undefined before the first link. */
  private succession: Succession | undefined
  /** That of the last link before this one on which all client ids were checked. */
  private checkedOn: Succession | undefined
  private localPath = (path: string): string => path

  constructor(parts: GroupParts) {
    this.parts = parts
    const shardParts: JournalParts = {
      toLeader: this.toLeader,
      toGateway: parts.toGateway,
      withLocalPlace: parts.withLocalPlace,
      isAbsent: parts.isAbsent,
      findDetour: parts.findDetour,
      onLastConsumerEnded: parts.onLastConsumerEnded,
      replica: this.replica,
      isServing: () => this.isServing,
      localPath: (path) => this.localPath(path),
      close: (connection, reason) => {
        const event = this.isAbsent ? 'a shard group is down' : 'the cluster has a new leader'
        parts.close(connection, `${event}: ${reason}`)
      },
    }
    for (const shard of parts.shards) this.shards.set(shard, new ShardJournal(shard, shardParts))
    const shard = parts.shards[0] as number
    this.detour = {
      shard,
      adopt: (op, confirmed) => {
        const adopt = (): void => this.shards.get(shard)?.adopt(op, confirmed)
        if (this.takesAtOnce) adopt()
        else this.held.push(adopt)
      },
      publish: (record) => this.onGatewayRecord(shard, Record.publish, record),
      request: (request, payload) => this.onGatewayRequest(shard, request, payload),
    }
  }

  get isRestoring(): boolean {
    return this.steps.length > 0
  }

  /** Whether what the gateway sends goes to the leader at once. */
  get isOpen(): boolean {
    return this.isServing && !this.isRestoring
  }

  private get takesAtOnce(): boolean {
    return this.isOpen || this.isAbsent
  }

  get hasCheckedConnections(): boolean {
    return this.isServing && this.steps.length <= 1
  }

  private get isWaiting(): boolean {
    return [...this.shards.values()].some((shard) => shard.isWaiting)
  }

  isSettled(): boolean {
    return [...this.shards.values()].every((shard) => shard.isSettled())
  }

  /** False while there is no leader, or when it has begun to hand over. */
  setServing(isServing: boolean): void {
    if (isServing === this.isServing) return
    this.isServing = isServing
    for (const shard of this.shards.values()) shard.setServing(isServing)
    this.parts.onProgress()
  }

  // HOT: once per publish and acknowledgement
  onGatewayRecord(shard: number, type: number, record: Buffer): void {
    const journal = this.shards.get(shard)
    if (this.takesAtOnce) journal?.onGatewayRecord(type, record)
    else this.hold(record, () => journal?.onGatewayRecord(type, record))
  }

  onGatewayRequest(shard: number, request: number, payload: Uint8Array): void {
    const send = (): void => this.shards.get(shard)?.onGatewayRequest(request, payload)
    if (this.takesAtOnce || (!this.isServing && request === 0 && unblocksShard(payload))) send()
    else this.hold(payload, send)
  }

  /** To be called only while there is no link. */
  beginAbsence(): void {
    if (this.isAbsent) return
    this.isAbsent = true
    // The gateway is in service from now on, so the next leader waits for it.
    this.isNew = false
    this.setAlarms(0)
    for (const shard of this.shards.values()) shard.beginAbsence()
    this.sendHeld()
  }

  /** The question is dropped if there is no leader. */
  askLeader(meta: BridgeMeta): void {
    if (this.isServing) this.toLeader.meta(meta)
  }

  /**
   * Begins to restore all sessions on a leader that knows none. Returns the reader for what it sends. `localPath`
   * turns a path of that leader into one of this node.
   */
  attach(localPath: (path: string) => string, succession: Succession): ItemReader {
    const { shards, replica, parts } = this
    const isNew = this.isNew || !parts.isAwaited
    if (this.isAbsent) this.toLeader.take()
    this.isAbsent = false
    this.localPath = localPath
    this.isNew = false
    this.isServing = true
    // The gateways beside the registry would keep entries in the memory of its queues.
    if (parts.isAwaited) this.toLeader.meta({ meta: 'keepsEntries' })
    replica.onNewLeader()
    this.setAlarms(0)
    this.closeIncomplete(succession)
    this.sortDeliveries(succession)
    this.steps = [
      (shard) => shard.restoreConnections(),
      (shard) => shard.restoreConsumers(isNew),
      (shard) => shard.repeatUnanswered(),
    ]
    parts.onProgress()
    return new ItemReader({
      onRecord: (shard, type, record) => shards.get(shard)?.onShardRecord(type, record),
      onControl: (shard, type, request, payload) => {
        if (type === Record.control) shards.get(shard)?.onShardEvent(payload)
        else shards.get(shard)?.onShardReply(request, payload)
        if (this.isRestoring) parts.onProgress()
      },
      onMeta: (meta) => {
        if (meta.meta === 'position') replica.onLeaderAt(meta)
        else if (meta.meta === 'batch') shards.get(meta.shard)?.onBatch(meta.request, meta.reply)
        else if (meta.meta === 'alarms') this.setAlarms(meta.alarms)
        else parts.toGateway.meta(meta)
      },
    })
  }

  private closeIncomplete(next: Succession): void {
    const stepsUnfinished = this.steps.length + (this.isWaiting ? 1 : 0)
    // The first of the three steps checks the client ids.
    if (stepsUnfinished < 3) this.checkedOn = this.succession
    const last = this.checkedOn
    const areIdsInDoubt = last !== undefined && areClientIdsInDoubt(last, next)
    for (const shard of this.shards.values()) {
      shard.forgetOwnRequests()
      shard.closeIncomplete(areIdsInDoubt)
    }
  }

  /**
   * Decides which deliveries are kept. A position names the same message only for a leader and its direct successor.
   * An MQTT session cannot tell the others from those that are kept, so it keeps all of them or none.
   */
  private sortDeliveries(succession: Succession): void {
    const shards = [...this.shards.values()]
    const [first] = shards as [ShardJournal]
    const isNext = succession.previous === this.succession?.epoch && !this.isRestoring
    const isInOrder =
      isNext && succession.stoppedCleanly && shards.every(({ isStored }) => isStored)
    const incomplete = new Set(shards.flatMap((shard) => shard.forgetUnkept()))
    this.succession = succession
    for (const shard of shards) shard.setServing(true)
    const [seamless, interrupted]: [number[], number[]] = [[], []]
    for (const [connection, { op }] of first.open.connections) {
      const isMqtt = op.clientId !== undefined
      const keeps = isMqtt ? isInOrder && !incomplete.has(connection) : isNext
      if (!keeps) for (const shard of shards) shard.forgetDeliveries(connection)
      if (isMqtt) (keeps ? seamless : interrupted).push(connection)
    }
    this.tellOfNewLeader(seamless, true)
    this.tellOfNewLeader(interrupted, false)
  }

  /** The gateway may read one ring before another, so each that brings deliveries has to mark where the old ones end. */
  private tellOfNewLeader(sessions: readonly number[], isSeamless: boolean): void {
    const all = this.parts.shards
    for (const [number, shard] of this.shards) {
      const isFirst = number === all[0]
      const connections = sessions.filter((each) => isFirst || shard.open.hasConsumers(each))
      if (connections.length > 0)
        shard.tellGateway({
          event: 'leaderChanged',
          connections,
          shards: isFirst ? all : [number],
          isSeamless,
        })
    }
  }

  proceed(): void {
    while (this.isServing && this.isRestoring && !this.isWaiting) {
      const step = this.steps.shift()
      for (const shard of this.shards.values()) step?.(shard)
    }
    if (this.isOpen) this.sendHeld()
  }

  private sendHeld(): void {
    this.heldBytes = 0
    for (const send of this.held.splice(0)) send()
  }

  private hold(bytes: Uint8Array, send: () => void): void {
    this.heldBytes += bytes.length + heldItemBytes
    this.held.push(send)
  }

  private setAlarms(alarms: number): void {
    this.alarms = alarms
    this.parts.onAlarms()
  }
}

/** A leader that hands over needs these to finish what it has begun, and they mean nothing to the next one. */
function unblocksShard(payload: Uint8Array): boolean {
  const { op } = unpack<ControlOp>(payload)
  return op === 'permissionsAnswered' || op === 'subscriptionWritten'
}
