// The first moments of a shard on a new leader of a cluster. The gateways of the surviving nodes open their
// connections, consumers and subscriptions again, and then wait here for each other. So no message passes a
// subscriber whose node was slower, and the queues of clients that have died with their node are deleted before
// those clients can come back and declare them again.

import type { OpOf, RequestId } from '../../../shared/bus/control.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { connectionRefusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { limitsLength } from '../../model/queue/length-limit.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import type { GatewayEnd } from '../state/connections.ts'
import type { ShardRequests } from '../state/shard-requests.ts'
import type { ShardState } from '../state/shard-state.ts'
import { KeptDeliveries } from './kept-deliveries.ts'
import { endsWithConsumers } from './orphaned-queues.ts'
import { RecentClientIds } from './recent-client-ids.ts'

export interface TakeoverPlan {
  /** How many gateways have served clients under the last leader, and are still alive. */
  readonly gateways: number
  /** How long the first of them waits for the others, or longer while their connections keep coming. */
  readonly waitMs: number
  /** The shards that this leader takes over together. */
  readonly shards?: readonly number[]
}

/** Deletes the queues, except auto-delete ones that never had a consumer, and then calls `done`. */
type DeleteQueues = (queues: readonly QueueRecord[], done: () => void) => void

export class Takeover implements TimerOwner {
  readonly kept: KeptDeliveries
  readonly recentClientIds: RecentClientIds = new RecentClientIds()
  /** By the id of a queue: how many of its consumers have left for the next leader. They still use it. */
  readonly movedConsumers: Map<number, number> = new Map()
  private isHandingOver = false
  private readonly state: ShardState
  private readonly peers: ShardRequests
  private plan: TakeoverPlan = { gateways: 0, waitMs: 0 }
  private readonly deleteQueues: DeleteQueues
  private phase: 'waiting' | 'deleting' | 'over' = 'over'
  /** The names of the gateways that have restored their clients. */
  private readonly restored: Set<string> = new Set()
  /** The same for those whose link has broken, so that their exclusive queues are deleted. */
  private readonly lost: Set<string> = new Set()
  private readonly waiting: (() => void)[] = []
  private hasTimer = false
  /** A connection has come back since the timer was set. */
  private hasProgressed = false

  constructor(state: ShardState, peers: ShardRequests, deleteQueues: DeleteQueues) {
    this.peers = peers
    this.kept = new KeptDeliveries(state)
    this.state = state
    this.deleteQueues = deleteQueues
  }

  /** To be called before the shard's first turn. Otherwise there is nothing to wait for. */
  begin(plan: TakeoverPlan): void {
    if (plan.gateways === 0) return
    this.plan = plan
    this.phase = 'waiting'
    this.state.areConsumersAway = true
  }

  /** A connection can go on only if it still has all its exclusive queues, and will keep them. */
  checkResumed(end: GatewayEnd, op: OpOf<'openConnection'>): Refusal | undefined {
    if (op.exclusiveQueues === undefined) return undefined
    this.hasProgressed = true
    const queues = this.state.topology.vhosts.get(op.vhost)?.queues
    const isInTime = this.phase === 'waiting' && !this.lost.has(end.name)
    const gone = op.exclusiveQueues.find(
      (name) => !isInTime || queues?.get(name)?.owner !== op.owner,
    )
    if (gone === undefined) return undefined
    return connectionRefusal('ended', 'CONNECTION_FORCED', `the exclusive queue '${gone}' is gone`)
  }

  onRequest(end: GatewayEnd, request: number, op: OpOf<'keepDeliveries' | 'restored'>): void {
    if (op.op === 'restored') this.onRestored(end, request, op)
    else this.kept.onRequest({ end, request, op })
  }

  private onRestored(end: GatewayEnd, request: RequestId<'restored'>, op: OpOf<'restored'>): void {
    const { state, plan, kept } = this
    this.recentClientIds.onGatewayRestored(end.name)
    kept.whenAnswered(end, () => {
      this.whenOver(() => {
        kept.release(end)
        state.reply(end, request, {})
        // A node may have died with the last leader, or while this gateway was away.
        if (!op.isNew) this.tellOfLostGateway(end)
      })
      if (this.phase !== 'waiting' || end.lost) return
      if (!this.hasTimer) this.setTimer()
      if (!op.isNew) this.restored.add(end.name)
      if (this.restored.size >= plan.gateways) this.finish()
    })
  }

  get isOver(): boolean {
    return this.phase === 'over'
  }

  whenOver(work: () => void): void {
    if (this.isOver) work()
    else this.waiting.push(work)
  }

  /** If another leader had an exclusive queue deleted before `checkResumed`, that would cost its connection. */
  whenChecked(queue: number, work: () => void): void {
    if (this.state.topology.queuesById.get(queue)?.owner === undefined) work()
    else this.whenOver(work)
  }

  /** A client must not be told by another leader that it has declared an auto-delete queue which is about to go. */
  whenDecided(queue: number, work: () => void): void {
    if (this.state.topology.queuesById.get(queue)?.autoDelete) this.whenRestored(work)
    else work()
  }

  /** Unlike `whenOver`, this does not hold up the deletions that the takeover itself waits for. */
  whenRestored(work: () => void): void {
    if (this.phase === 'waiting') this.whenOver(work)
    else work()
  }

  /** For a takeover that no connection has survived. Only the registry's shard does this. */
  deleteQueuesOfClients(done: () => void): void {
    const queues = [...this.state.topology.queuesById.values()]
    this.deleteQueues(
      queues.filter(({ autoDelete, owner }) => autoDelete || owner !== undefined),
      done,
    )
  }

  onConsumersLeave(): void {
    this.isHandingOver = true
    this.state.areConsumersAway = true
  }

  /** The gateway has left for the next leader, some time after `onConsumersLeave`. */
  onMoving(end: GatewayEnd): void {
    for (const consumer of end.consumers) {
      if (consumer === undefined || consumer.ended) continue
      const { id } = consumer.queue as Queue
      this.movedConsumers.set(id, (this.movedConsumers.get(id) ?? 0) + 1)
    }
    this.kept.onMoving(end)
  }

  onGatewayLost(end: GatewayEnd): void {
    this.recentClientIds.onGatewayLost(end.name)
    if (this.phase === 'waiting') this.lost.add(end.name)
  }

  tellOfLostGateway(survivor: GatewayEnd): void {
    if (this.state.shard === registryShard) this.state.event(survivor, { event: 'gatewayLost' })
  }

  onTimer(): number {
    // The gateways restore nothing on a leader that hands over, so only the next one can tell which are gone.
    if (this.phase !== 'waiting' || this.isHandingOver) return 1
    if (this.hasProgressed) this.setTimer()
    else {
      const fields = { expected: this.plan.gateways, restored: this.restored.size }
      this.state.report('warn', 'the takeover goes on without the clients of a node', fields)
      this.finish()
    }
    return 1
  }

  private setTimer(): void {
    const { clock, timers } = this.state
    this.hasTimer = true
    this.hasProgressed = false
    timers.add(clock.now + this.plan.waitMs, this, 0)
  }

  private finish(): void {
    this.phase = 'deleting'
    this.deleteQueues(this.abandonedQueues(), () => {
      const { state } = this
      this.phase = 'over'
      for (const work of this.waiting.splice(0)) work()
      const others = this.plan.shards?.map((shard) => state.peers[shard]) ?? []
      this.peers.askAll(others, { peer: 'awaitTakeover' }, () => this.onConsumersBack())
    })
  }

  private onConsumersBack(): void {
    const { state } = this
    state.areConsumersAway = this.isHandingOver
    for (const queue of state.queues.loaded.values()) {
      queue.used()
      if (limitsLength(queue.settings)) state.wake(queue)
    }
  }

  /** The exclusive queues of connections that are gone, and the auto-delete queues that have no consumer. */
  private abandonedQueues(): QueueRecord[] {
    const { ends, queues, shard, topology } = this.state
    const open = new Set(ends.flatMap((end) => end.connections.map((each) => each?.owner)))
    return [...topology.queuesById.values()].filter((queue) => {
      const { declarer, owner, id } = queue
      if (endsWithConsumers(queue))
        return queue.shard === shard && (queues.loaded.get(id)?.consumers.all.size ?? 0) === 0
      // The other shards hear of a connection only after the registry has let it keep its queues.
      if (shard !== registryShard || owner === undefined) return false
      return declarer !== undefined && !open.has(declarer)
    })
  }
}
