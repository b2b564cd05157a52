// Carries out declarations, on shard 0. Each is decided, written to disk, applied on every shard,
// and then answered. All declarations keep their order in each of these steps.
//
// The registry decides on its own copy of the topology, which a decision changes at once. So many
// decisions can be written to disk together. The copies of the shards are changed when a decision
// is on disk. So no message goes to a queue that a crash could undo.
//
// If the disk is full, decisions that it did not take are undone: the copy of the registry is made
// equal to that of the shards, and clients get an error. Changes that nobody can refuse, such as
// the end of a connection, wait until the disk has room.

import type { Answered } from '../../../shared/bus/answered.ts'
import type { DeclarationProgress } from '../../../shared/bus/commands.ts'
import { unpack } from '../../../shared/bus/control.ts'
import type { Declaration } from '../../../shared/definitions/declared-topology.ts'
import { channelRefusal } from '../../../shared/errors.ts'
import type { IdRange, UsedIds } from '../../../shared/topology/id-range.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import { changesThatMake } from '../../../shared/topology/topology-copy.ts'
import type {
  Decision,
  DeleteConditions,
  QueueSeal,
  QueueStats,
} from '../../model/topology/decision.ts'
import { refused } from '../../model/topology/decision.ts'
import type { RequestFor } from '../../model/topology/operator-declarations.ts'
import { noStats } from '../../model/topology/operator-declarations.ts'
import type { Registry } from '../../model/topology/registry.ts'
import type {
  Actor,
  RegistryCommandName,
  RegistryOp,
  RegistryOpName,
  RegistryOpOf,
  RegistryReplies,
} from '../../model/topology/registry-op.ts'
import type { ChangesPart } from '../../store/metadata/metadata-mail.ts'
import { collectIdRow, collectNodeRow, collectRows } from '../../store/metadata/metadata-rows.ts'
import type { MetadataStore } from '../../store/metadata/metadata-store.ts'
import { RowBatch } from '../../store/metadata/row-batch.ts'
import { isGranted } from '../state/queue-seals.ts'
import type { ShardRequests } from '../state/shard-requests.ts'
import type { ShardState } from '../state/shard-state.ts'
import { internalUser } from '../state/system-outbox.ts'
import type { IdRenewalParts } from './id-renewal.ts'
import { IdRenewal } from './id-renewal.ts'
import { Trials } from './trials.ts'

/** The answer to a request to the registry. */
export type RegistryAnswer<K extends RegistryOpName> = Answered<RegistryReplies[K]>

/** What this file needs of the shard. */
export interface DeclarationsContext extends Pick<IdRenewalParts, 'canSurvey' | 'survey'> {
  readonly state: ShardState
  readonly peers: ShardRequests
  readonly metadata: MetadataStore
  /** `user` has asked for them. Without one, they are only read from disk. */
  readonly applyChanges: (changes: readonly TopologyChange[], user?: string) => void
  /** See HistoryReplays. */
  readonly beginReplays: (
    changes: readonly TopologyChange[],
  ) => ((shard: number) => void) | undefined
  readonly tellStats: (queue: number, seal: QueueSeal | undefined, answer: OnStats) => void
}

type OnStats = (stats: QueueStats) => void

/** What to do with a request if the disk does not take its decision. */
interface Asked {
  /** Decides the request again, by the topology at that time. */
  readonly again: () => void
  /** Answers that the disk is full. Undefined if the request has to wait for room instead. */
  readonly refuse: (() => void) | undefined
  /** Who has asked, for the event exchange. */
  readonly user?: string | undefined
}

/** A decision that was not answered yet. */
interface OpenDecision {
  readonly changes: readonly TopologyChange[]
  /** The decision is applied when the metadata is on disk up to this position. */
  readonly position: number
  /** Whether the decision has changed the metadata. */
  readonly stored: boolean
  readonly asked: Asked
  readonly answer: () => void
  /** Whether every shard has applied the decision. */
  applied: boolean
}

/** A long list of declarations of which some were not decided yet. */
interface OpenList {
  readonly items: readonly Declaration[]
  readonly requestFor: RequestFor
  readonly user: string | undefined
  readonly done: (answer: Answered<DeclarationProgress>) => void
  /** The first item that was not decided yet. */
  next: number
  /** What the items have led to that every shard has applied. */
  changed: number
  readonly dangling: number[]
  hasEnded: boolean
}

/** Items of a list that are decided in one turn, and changes that are applied in one: a millisecond's work. */
const itemsPerTurn = 8

export class Declarations {
  /**
   * The registry's copy of the topology. It is ahead of the shards by the decisions that are not on
   * disk yet.
   */
  readonly topology: Topology
  readonly trials: Trials
  private readonly registry: Registry
  private readonly context: DeclarationsContext
  private readonly batch: RowBatch
  /**
   * Decisions that were not answered yet, oldest first. Those before index `sent` were sent to the
   * shards.
   */
  private readonly open: OpenDecision[]
  private sent: number
  private lastPosition: number
  /** Requests that wait for room on the disk, oldest first. */
  private held: (() => void)[]
  /** Lists that are worked on, a little in each turn, oldest first. */
  private readonly lists: OpenList[]
  /** What `removeOwner` has left for later turns. */
  private readonly ownerSteps: (() => void)[] = []
  /** The seals that deletions rely on, each with the shard that has set it. */
  private readonly seals: Map<QueueSeal, number> = new Map()
  private lastSeal = 0
  private readonly ids: IdRenewal
  /** Requests that wait for the next range of ids, oldest first. */
  private readonly awaitingIds: (() => void)[] = []

  constructor(registry: Registry, topology: Topology, context: DeclarationsContext) {
    this.registry = registry
    this.topology = topology
    this.trials = new Trials(registry, topology)
    this.context = context
    this.batch = new RowBatch()
    this.open = []
    this.sent = 0
    this.lastPosition = 0
    this.held = []
    this.lists = []
    this.ids = new IdRenewal({
      ...context,
      topology,
      canStore: () => !context.metadata.refuses,
      renew: (range, done) => this.renewIds(range, done),
    })
  }

  /** Carries out a request. `done` gets the answer when every shard has applied the changes. */
  run<K extends RegistryOpName>(
    op: RegistryOpOf<K>,
    actor: Actor | undefined,
    done: (answer: RegistryAnswer<K>) => void,
    user: string | undefined = actor?.user,
  ): void {
    const again = (): void => this.run(op, actor, done, user)
    const refuse = (): void => done({ error: notStored })
    const mayRefuse = op.op !== 'ownerGone' && op.op !== 'queueGone' && op.op !== 'queueSorted'
    this.decide(op, actor, undefined, done, { again, refuse: mayRefuse ? refuse : undefined, user })
  }

  /** Deletes the exclusive queues of a connection that was closed, a few in each turn. */
  removeOwner(owner: string, done: () => void): void {
    this.run({ op: 'ownerGone', owner }, undefined, () => {
      if (this.topology.queuesByOwner.has(owner))
        this.ownerSteps.push(() => this.removeOwner(owner, done))
      else done()
    })
  }

  /** `run` for a request that waits for room if the disk is full. */
  insist<K extends RegistryCommandName>(
    op: RegistryOpOf<K>,
    done: (answer: RegistryAnswer<K>) => void,
  ): void {
    const again = (): void => this.insist(op, done)
    this.decide(op, undefined, undefined, done, { again, refuse: undefined })
  }

  /**
   * Carries out what `requestFor` makes of each item, which may depend on those before it; undefined:
   * nothing. A long list takes several turns, and other requests are served in between: who sends one that
   * depends on the list has to wait for its answer.
   */
  runAll(
    items: readonly Declaration[],
    requestFor: RequestFor,
    done: (answer: Answered<DeclarationProgress>) => void,
    user?: string,
  ): void {
    this.lists.push({
      items,
      requestFor,
      user,
      done,
      next: 0,
      changed: 0,
      dangling: [],
      hasEnded: false,
    })
    if (this.lists.length === 1) this.continueList()
  }

  /** Decides some more items of the oldest list. Returns false if there is none. */
  private continueList(): boolean {
    const [list] = this.lists
    if (list === undefined || this.awaitsIds()) return false
    const from = list.next
    list.next = Math.min(from + itemsPerTurn, list.items.length)
    this.runPart(list, from, list.next)
    if (list.next === list.items.length && this.lists[0] === list) this.lists.shift()
    return true
  }

  /** Carries out the items `[from, end)` in one step: they are on disk together, or none is. */
  private runPart(list: OpenList, from: number, end: number): void {
    const changes: TopologyChange[] = []
    const dangling: number[] = []
    let changed = 0
    let stopped: DeclarationProgress['stopped']
    for (let index = from; index < end && stopped === undefined; index++) {
      const item = list.items[index] as Declaration
      const request = list.requestFor(this.topology, item)
      if (request === undefined) continue
      const decision = this.registry.decide(request.op, request.actor, noStats)
      if (decision.kind === 'decided') {
        if (this.context.metadata.refuses) {
          this.endList(list, { error: notStored })
          return
        }
        this.persist(decision.changes)
        for (const change of decision.changes) changes.push(change)
        changed++
      } else if (decision.kind === 'refused') {
        if ('binding' in item && decision.error.reason === 'notFound') dangling.push(index)
        else stopped = { index, error: decision.error }
      }
    }
    // What comes after a refusal is not even tried.
    if (stopped !== undefined) list.next = list.items.length
    const isLast = stopped !== undefined || end === list.items.length
    const answer = (): void => {
      list.changed += changed
      list.dangling.push(...dangling)
      if (isLast) this.endList(list, { changed: list.changed, dangling: list.dangling, stopped })
    }
    this.enter(changes, answer, {
      again: () => this.runPart(list, from, end),
      refuse: () => this.endList(list, { error: notStored }),
      user: list.user,
    })
  }

  /** Answers a list, once. */
  private endList(list: OpenList, answer: Answered<DeclarationProgress>): void {
    if (list.hasEnded) return
    list.hasEnded = true
    const at = this.lists.indexOf(list)
    if (at >= 0) this.lists.splice(at, 1)
    list.done(answer)
  }

  /**
   * Sends decisions that are on disk to the shards, and undoes those that the disk has refused.
   * Returns whether anything was done.
   */
  turn(): boolean {
    const { metadata } = this.context
    // What is on disk cannot be undone, so it is sent first.
    let any = this.sendDurable(metadata.refused ? Number.POSITIVE_INFINITY : itemsPerTurn)
    if (metadata.refused) {
      any = true
      this.undo()
    }
    if (this.awaitingIds.length > 0 && this.ids.prepare()) {
      any = true
      for (const again of this.awaitingIds.splice(0)) again()
    }
    if (this.continueList() || this.ownerSteps.length > 0) any = true
    this.ownerSteps.shift()?.()
    if (this.trials.turn()) any = true
    if (!metadata.refuses && this.held.length > 0) {
      any = true
      for (const again of this.held.splice(0)) again()
    }
    return any
  }

  /** Sends decisions until they have about `changesMax` changes. */
  private sendDurable(changesMax: number): boolean {
    const { metadata } = this.context
    let changes = 0
    let any = false
    for (let next = this.open[this.sent]; next !== undefined; next = this.open[this.sent]) {
      if (next.position > metadata.durableUpTo || changes >= changesMax) break
      this.sent++
      any = true
      changes += next.changes.length
      this.send(next)
    }
    return any
  }

  /**
   * Restores a part of the topology from disk, before the first request. Calls `done` when every shard
   * has it, and so all parts before it. `shards` leaves out those of other leaders, which catch up later.
   */
  restore(part: Uint8Array, ids: UsedIds, done: () => void, shards?: readonly number[]): void {
    const { applyChanges, peers, state } = this.context
    const { lastId, renewed } = ids
    const changes = unpack<ChangesPart>(part)
    for (const change of changes) this.topology.apply(change)
    applyChanges(changes)
    for (const topology of [this.topology, state.topology]) topology.noteIds(lastId, renewed)
    const others = shards?.map((shard) => state.peers[shard]) ?? state.peers
    peers.askAll(others, { peer: 'apply', changes, lastId, renewed }, done)
    // Many parts come in one turn, and the other shards need not wait for the last one.
    for (const peer of state.peers) peer?.lane.flush()
  }

  /** Stores that the node has its first vhost and user. Calls `done` when that is on disk. */
  markProvisioned(done: () => void): void {
    const again = (): void => this.markProvisioned(done)
    if (this.context.metadata.refuses) {
      this.held.push(again)
      return
    }
    collectNodeRow({ change: 'provisioned' }, this.batch)
    this.enter([], done, { again, refuse: undefined })
  }

  sealsOn(shard: number): QueueSeal[] {
    return [...this.seals.keys()].filter((seal) => this.seals.get(seal) === shard)
  }

  private decide<K extends RegistryOpName>(
    op: RegistryOpOf<K>,
    actor: Actor | undefined,
    stats: QueueStats | undefined,
    done: (answer: RegistryAnswer<K>) => void,
    asked: Asked,
  ): void {
    // All requests wait, not only those that need an id, since they have to keep their order.
    if (!isLogin(op) && this.awaitsIds()) return void this.awaitingIds.push(asked.again)
    const decision = this.withinAllowance(this.registry.decide(op, actor, stats), actor)
    if (decision.kind === 'refused') {
      const { clock, openCounts } = this.context.state
      const { limit } = decision.error
      if (limit !== undefined) openCounts.refusing.add(limit, clock.wall)
      // A refusal can show an earlier decision too, such as a deletion that a crash would undo.
      const refuse = (): void => done({ error: decision.error })
      if (this.mustWait(op)) this.enter([], refuse, asked)
      else refuse()
    } else if (decision.kind === 'needsQueueStats') {
      const { queue, conditions } = decision
      if (conditions !== undefined) this.decideSealed(op, actor, queue, conditions, done, asked)
      else this.askStats(queue, undefined, (found) => this.decide(op, actor, found, done, asked))
    } else if (decision.changes.length === 0 && !this.mustWait(op)) {
      done(decision.reply)
    } else if (this.context.metadata.refuses && this.mustStore(decision.changes)) {
      this.refuseOrHold(asked)
    } else {
      this.persist(decision.changes)
      if (decision.changes.length > 0) actor?.onChange?.()
      this.enter(decision.changes, () => done(decision.reply), asked)
    }
  }

  private awaitsIds(): boolean {
    return this.awaitingIds.length > 0 || !this.ids.prepare()
  }

  /** A shard takes an unknown id outside of its range for that of a deleted queue, so all get the range first. */
  private renewIds(renewed: IdRange, done: (isRenewed: boolean) => void): void {
    const { peers, state } = this.context
    const spread = (): void => {
      state.topology.noteIds(0, renewed)
      peers.askAll(state.peers, { peer: 'apply', changes: [], renewed }, () => {
        this.topology.noteIds(0, renewed)
        done(true)
      })
    }
    const refuse = (): void => done(false)
    collectIdRow({ lastId: renewed.last, renewed }, this.batch)
    this.enter([], spread, { again: refuse, refuse })
  }

  private withinAllowance<R>(decision: Decision<R>, actor: Actor | undefined): Decision<R> {
    if (decision.kind !== 'decided') return decision
    const { allowance } = this.context.state
    const { changes } = decision
    const error =
      actor !== undefined && changes.some(isAddition)
        ? allowance.charge(actor.user, changes)
        : allowance.chargeSetting(changes[0])
    return error === undefined ? decision : refused(error)
  }

  /** Decides a deletion while its queue is sealed. The seal is lifted however the request ends. */
  private decideSealed<K extends RegistryOpName>(
    op: RegistryOpOf<K>,
    actor: Actor | undefined,
    queue: QueueRecord,
    conditions: DeleteConditions,
    done: (answer: RegistryAnswer<K>) => void,
    asked: Asked,
  ): void {
    const seal = { id: ++this.lastSeal, queue: queue.id, ...conditions }
    const finish = (answer: RegistryAnswer<K>): void => this.lift(seal, () => done(answer))
    const again = (): void => this.lift(seal, asked.again)
    const refuse = (): void => this.lift(seal, () => this.refuseOrHold(asked))
    this.askStats(queue, seal, (stats) => {
      if (isGranted(seal, stats)) this.seals.set(seal, queue.shard)
      // The name may belong to another queue by now, about which these counts say nothing.
      if (!this.topology.queuesById.has(queue.id)) again()
      else this.decide(op, actor, stats, finish, { ...asked, again, refuse })
    })
  }

  private lift(seal: QueueSeal, next: () => void): void {
    const { peers, state } = this.context
    const shard = this.seals.get(seal)
    if (shard === undefined) return next()
    this.seals.delete(seal)
    const peer = state.peers[shard]
    if (peer !== undefined)
      return peers.ask(peer, { peer: 'apply', changes: [], lifted: seal }, next)
    state.queues.seals.lift(seal)
    next()
  }

  private mustStore(changes: readonly TopologyChange[]): boolean {
    const rows = new RowBatch()
    return changes.some((change) => {
      collectRows(this.topology, change, rows)
      return !rows.isEmpty()
    })
  }

  /**
   * Undoes all decisions that are not on disk. Requests that have changed the metadata are refused
   * or wait for room. The others are decided again.
   */
  private undo(): void {
    const { metadata, state } = this.context
    metadata.acceptRefusal()
    const undone = this.open.splice(this.sent)
    this.lastPosition = metadata.durableUpTo
    this.topology.become(changesThatMake(state.topology))
    for (const { stored, asked } of undone) {
      if (stored) this.refuseOrHold(asked)
      else asked.again()
    }
  }

  /** The disk is full. A request that cannot be refused waits until there is room. */
  private refuseOrHold({ again, refuse }: Asked): void {
    if (refuse === undefined) this.held.push(again)
    else refuse()
  }

  /**
   * Whether the answer to a request that changes nothing has to wait for earlier decisions, since
   * it may depend on them. Logins need not wait.
   */
  private mustWait(op: RegistryOp): boolean {
    if (this.open.length === 0 || op.op === 'authenticate' || op.op === 'openUserChannel') {
      return false
    }
    return op.op !== 'openConnection' || !this.context.state.topology.vhosts.has(op.vhost)
  }

  /** Applies changes to the registry's copy of the topology, and collects the rows to write. */
  private persist(changes: readonly TopologyChange[]): void {
    const before = this.topology.lastId
    for (const change of changes) {
      collectRows(this.topology, change, this.batch)
      this.topology.apply(change)
    }
    // The last id is written only along with other rows. An id that no row contains may be used
    // again after a restart.
    if (this.topology.lastId > before && !this.batch.isEmpty()) {
      collectIdRow({ lastId: this.topology.lastId, renewed: this.topology.renewedIds }, this.batch)
    }
  }

  private enter(changes: readonly TopologyChange[], answer: () => void, asked: Asked): void {
    const stored = !this.batch.isEmpty()
    if (stored) this.lastPosition = this.context.metadata.write(this.batch.take())
    const position = this.lastPosition
    this.open.push({ changes, position, stored, asked, answer, applied: false })
    this.sendDurable(itemsPerTurn)
  }

  private send(decision: OpenDecision): void {
    const { applyChanges, peers, state } = this.context
    const { changes } = decision
    const onApplied = (): void => {
      decision.applied = true
      this.answer()
    }
    if (changes.length === 0) {
      onApplied()
      return
    }
    applyChanges(changes, decision.asked.user ?? internalUser)
    peers.askAll(
      state.peers,
      { peer: 'apply', changes },
      onApplied,
      this.context.beginReplays(changes),
    )
  }

  private answer(): void {
    while (this.open[0]?.applied === true) {
      const first = this.open.shift()
      this.sent--
      first?.answer()
    }
  }

  private askStats(queue: QueueRecord, seal: QueueSeal | undefined, onStats: OnStats): void {
    const peer = this.context.state.peers[queue.shard]
    if (peer === undefined) {
      this.context.tellStats(queue.id, seal, onStats)
      return
    }
    const op = { peer: 'queueStats', queue: queue.id, ...(seal && { seal }) } as const
    this.context.peers.ask(peer, op, (stats) => onStats({ messages: 0, consumers: 0, ...stats }))
  }
}

function isLogin({ op }: RegistryOp): boolean {
  return op === 'authenticate' || op === 'openConnection' || op === 'openUserChannel'
}

function isAddition({ change }: TopologyChange): boolean {
  return change === 'bound' || change === 'exchangeDeclared' || change === 'queueDeclared'
}

const notStored = channelRefusal(
  'diskFull',
  'PRECONDITION_FAILED',
  'the disk is full or refuses writes: nothing was changed, try again when it takes them',
)
