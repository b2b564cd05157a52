// A shard reads records from gateways and other shards, does what they ask, and writes records back. One
// `turn` does that for all records that have come. The caller decides when the next turn is and what
// time it is: the thread of the shard in worker.ts, or a test.

import { assert } from '../../shared/assert.ts'
import type { Audit } from '../../shared/audit.ts'
import type { ArenaMemory } from '../../shared/bus/arena.ts'
import type { ControlOp } from '../../shared/bus/control.ts'
import { unpack, wholeGateway } from '../../shared/bus/control.ts'
import type { LinkMemory } from '../../shared/bus/link.ts'
import type { ShardCounters } from '../../shared/bus/mail.ts'
import { confirmAtWords, confirmWords, Record } from '../../shared/bus/wire.ts'
import { timeOf } from '../../shared/clock.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { WriteLog } from '../../shared/log.ts'
import { registryShard } from '../../shared/placement.ts'
import { ProtocolColumn } from '../../shared/statistics/columns.ts'
import type { TopologyDigests } from '../../shared/topology/topology-digests.ts'
import type { ShardStorage } from '../model/log/storage.ts'
import { Compactor } from '../model/message/compactor.ts'
import { createShardMemory } from '../model/message/shard-memory.ts'
import type { Consumer } from '../model/queue/consumer.ts'
import { Block } from '../model/queue/consumer.ts'
import { remoteLimit } from '../model/queue/delivery-budget.ts'
import type { Queue } from '../model/queue/queue.ts'
import { UnwrittenBytes } from '../model/queue/unwritten-bytes.ts'
import type { RegistrySettings } from '../model/topology/decision.ts'
import type { MetadataStore } from '../store/metadata/metadata-store.ts'
import { DeliveryGate } from './delivery-gate.ts'
import { Arrivals } from './dispatch/arrivals.ts'
import { BackendQuestions } from './dispatch/backend-questions.ts'
import { DeadLetters } from './dispatch/dead-letters.ts'
import { DeduplicatedMessages } from './dispatch/deduplicated-messages.ts'
import { DeduplicatingExchanges } from './dispatch/deduplicating-exchanges.ts'
import { DelayedReleases } from './dispatch/delayed-releases.ts'
import { Dispatcher } from './dispatch/dispatch.ts'
import { FanOutScheduler, passingAnswerBytesMax } from './dispatch/fan-out-scheduler.ts'
import { Firehose } from './dispatch/firehose.ts'
import { GatewaySubscriptions } from './dispatch/gateway-subscriptions.ts'
import { HistoryReplays } from './dispatch/history-replays.ts'
import type { MessageInterceptor } from './dispatch/message-taps.ts'
import { MessageTaps } from './dispatch/message-taps.ts'
import { Publisher } from './dispatch/publisher.ts'
import { SplittingDispatcher } from './dispatch/splitting-dispatcher.ts'
import { SystemPublisher } from './dispatch/system-publisher.ts'
import { MemoryRelief } from './memory-relief.ts'
import { Jobs } from './operator/job.ts'
import { PrioritySorts } from './operator/priority-sort.ts'
import { DeliveryTimeouts } from './requests/delivery-timeouts.ts'
import { requeueBeforeClose, takesSettlement } from './requests/mass-requeue.ts'
import { PermissionGate } from './requests/permission-gate.ts'
import { ReplyQueues } from './requests/reply-queues.ts'
import { RequestHandler } from './requests/request-handler.ts'
import type { RequestParts } from './requests/request-parts.ts'
import { credit, grant, linkCredit, release, settle } from './requests/settlement.ts'
import { StreamClients } from './requests/stream-clients.ts'
import type { ShardChannel } from './state/connections.ts'
import { GatewayEnd } from './state/connections.ts'
import { PeerLink } from './state/peer-link.ts'
import { QueueFactory } from './state/queue-factory.ts'
import { ShardState } from './state/shard-state.ts'

export interface ShardOptions {
  readonly shard: number
  readonly shards: number
  readonly arena: ArenaMemory
  readonly registry: RegistrySettings
  readonly storage: ShardStorage
  /** Where shard 0 keeps what the registry decides. */
  readonly metadata: MetadataStore
  /** Returns the next random number, from 0 to 2^32 - 1. */
  readonly random: () => number
  readonly nodeName?: string
  /** The memory of createRateMemory. Without it, publish rates hold for this shard alone. */
  readonly rates?: SharedArrayBuffer
  /** Where the shard counts; without it, nobody reads it. */
  readonly counters?: ShardCounters
  /**
   * How long a delivery may stay unacknowledged if neither its queue nor its consumer says so; 0 or
   * undefined: for ever.
   */
  readonly deliveryTimeoutMs?: number
  readonly trackedNamesMax?: number
  /** Without it, nothing is written to the node's log. */
  readonly report?: WriteLog
  /** The settings for throttling and address ranges. Without them, there are none. */
  readonly loginRules?: Config
  /** Writes to the audit log, if the node has one. */
  readonly audit?: Audit | undefined
  /** The settings of a node that has an exchange for its events or its log. */
  readonly systemExchanges?: Config | undefined
  readonly interceptor?: MessageInterceptor
  /** See ShardState. */
  readonly nodeWords?: SharedArrayBuffer | undefined
  readonly alarmCopiesMax?: number | undefined
  readonly replicatesTransient?: Config['cluster.replicate_transient']
  readonly digests?: TopologyDigests | undefined
  /** If it is given, the shard reads no other shard than the registry's until its messages are back, and calls it then. */
  readonly onRecovered?: (() => void) | undefined
}

/**
 * After this many records of one gateway or shard, the answers so far are published, so that their
 * readers can start while this shard still works.
 */
const recordsPerFlush = 512
/**
 * The HTTP gateway can send thousands of logins at once. Its clients wait for each answer, so no order
 * depends on reading all of its records in one turn.
 */
export const httpRequestsPerTurn = 4
/**
 * A turn takes no further publishes from a gateway when they have made so many copies. The ring back to it holds
 * more deliveries than that, so consumers keep up with a publisher whose messages go to several queues. Only a single
 * shard may stop early: with more, the order of publishes and declarations depends on reading all (see `turn`).
 */
export const copiesPerDrain = 4096
/** How many messages timers may handle in one turn. That takes about half a millisecond. */
const timerBudget = 1000
/** The counters are written once in so many milliseconds, and when somebody asks for them. */
const countersMs = 10
/** The interval grows with the number of busy queues, so that writing takes about 2 % of the time. */
const countersMsPerQueue = 0.02
/** A shard that has nothing else to do writes them after this time. */
const countersRestMs = 50
/** A shard that stops dead-letters rejected messages for so long. The rest of `shardFinishMs` is for the answers. */
const lastDeadLettersMs = 100

export class Shard {
  readonly state: ShardState
  readonly requests: RequestHandler
  private readonly dispatcher: Dispatcher
  private readonly splitting: SplittingDispatcher
  private readonly deduplicated: DeduplicatedMessages
  private readonly deadLetters: DeadLetters
  private readonly firehose: Firehose
  /** It is made when the shard has its messages back. */
  private system: SystemPublisher | undefined = undefined
  private readonly parts: RequestParts
  private readonly publisher: Publisher
  private readonly fanOuts: FanOutScheduler
  private readonly gate: PermissionGate
  private readonly arrivals: Arrivals
  private readonly compactor: Compactor
  private readonly relief: MemoryRelief
  /** Channels whose confirms wait for the log. */
  private waitingForLog: ShardChannel[]
  private readonly deliveryGate: DeliveryGate | undefined
  private readonly copiesMax: number
  private lastCommitted = 0
  /** Before this time the counters are not written again. */
  private countersDue = 0
  /** Some slabs can't be used again before a gateway or the log is done with them. */
  private slabsWait = false
  /** The node stops: nothing expires any more, and only the last dead letters set out for other queues. */
  private finishing = false
  /** Until when those are sent; 0 when that is over. */
  private deadLettersUntil = 0
  private readsAllPeers: boolean
  private wasBusy = false

  /** Builds the parts of a shard from the bottom up, and gives each what it needs. */
  constructor(options: ShardOptions) {
    const { shard, arena, storage, random, deliveryTimeoutMs = 0 } = options
    const { queueMemoryBudget } = storage
    const memory = createShardMemory(shard, arena)
    const log = storage.createLog(memory)
    const state = new ShardState({ ...options, memory, log, queueMemoryBudget })
    const dispatcher = new Dispatcher(state)
    const splitting = new SplittingDispatcher(state, dispatcher)
    const deduplicating = new DeduplicatingExchanges(state)
    const deduplicated = new DeduplicatedMessages(state, splitting, deduplicating)
    const deadLetters = new DeadLetters(state, splitting)
    const firehose = new Firehose(state, splitting, deduplicated)
    const taps = new MessageTaps(state, firehose, options.interceptor)
    const queues = new QueueFactory(state, deadLetters, (queue) => taps.tapFor(queue))
    const replies = new ReplyQueues(
      shard,
      state.queues.loaded,
      queues,
      random,
      () => state.topology.version++,
    )
    const subscriptions = new GatewaySubscriptions(state, queues)
    this.state = state
    this.dispatcher = dispatcher
    this.splitting = splitting
    this.deduplicated = deduplicated
    this.deadLetters = deadLetters
    this.firehose = firehose
    this.fanOuts = new FanOutScheduler(state)
    this.parts = {
      state,
      backlogs: this.fanOuts,
      backendQuestions: new BackendQuestions(state, this.fanOuts),
      queues,
      deduplicated,
      delayed: new DelayedReleases(state, splitting, deduplicated, taps),
      deduplicating,
      replays: new HistoryReplays(state, splitting),
      deadLetters,
      splitting,
      jobs: new Jobs(),
      sorts: new PrioritySorts(state),
      timeouts: new DeliveryTimeouts(state, deliveryTimeoutMs),
      streamClients: new StreamClients(state),
      replies,
      subscriptions,
      taps,
    }
    this.requests = new RequestHandler(this.parts, options)
    this.gate = new PermissionGate(this.parts, options.registry.randomBytes)
    this.publisher = new Publisher(
      state,
      dispatcher,
      deduplicated,
      (key) => replies.target(key),
      subscriptions,
      taps,
      this.fanOuts,
      this.parts.backendQuestions,
    )
    this.arrivals = new Arrivals(state, dispatcher, (key, id) =>
      replies.find(key, id, this.requests.takeover),
    )
    this.compactor = new Compactor(state.arena, state.messages, state.reclaimer, state.slabs)
    this.relief = new MemoryRelief(state, deduplicating)
    this.waitingForLog = []
    this.copiesMax = options.shards === 1 ? copiesPerDrain : 2 ** 30
    this.deliveryGate = state.log.tracksDeliveries ? new DeliveryGate(state.log) : undefined
    this.readsAllPeers = options.onRecovered === undefined
    this.requests.recovery.whenDone(() => this.onRecovered(options))
  }

  private onRecovered(options: ShardOptions): void {
    const { state, splitting, deduplicated } = this
    this.readsAllPeers = true
    this.parts.sorts.onRecovered()
    this.system = state.outbox && new SystemPublisher(state, state.outbox, splitting, deduplicated)
    options.onRecovered?.()
  }

  /** Connects this shard with another one by the two rings between them. */
  addPeer(
    shard: number,
    toPeer: SharedArrayBuffer,
    fromPeer: SharedArrayBuffer,
    bell: SharedArrayBuffer,
  ): void {
    const { arena, reclaimer } = this.state
    this.state.peers[shard] = new PeerLink(shard, toPeer, fromPeer, bell, arena, reclaimer)
  }

  addGateway(link: LinkMemory, bell: SharedArrayBuffer, name: string): void {
    const { state } = this
    const ask = (): void =>
      state.event(end, { event: 'awaitsWrites', subscription: wholeGateway, shard: state.shard })
    const remote = link.isRemote ? new UnwrittenBytes(state, remoteLimit, ask) : undefined
    const end = new GatewayEnd(link, bell, name, state.reclaimer, remote)
    state.ends.push(end)
  }

  onGatewayLeaves(link: number): void {
    for (const end of this.state.ends) if (end.id === link) end.isLeaving = true
  }

  /**
   * The gateway has crashed. Its connections are closed, and the slabs that it was writing are sealed, so
   * that they can be used again when their messages are gone. `isMoving`: it has left for the next leader of a
   * cluster, so its exclusive and auto-delete queues stay.
   */
  loseGateway(link: number, isMoving = false): void {
    const { ends, reclaimer, arena } = this.state
    const index = ends.findIndex((end) => end.id === link)
    const end = ends[index]
    if (end === undefined) return
    end.lost = true
    end.deliveryBudget.remote?.stopTimer()
    ends.splice(index, 1)
    this.requests.loseGateway(end, isMoving)
    this.parts.subscriptions.dropEnd(end)
    reclaimer.unwatch(link)
    for (let slab = 0; slab < arena.slabCount; slab++) {
      if (arena.owner(slab) === link && !reclaimer.isSealed(slab)) reclaimer.seal(slab)
    }
  }

  /**
   * Handles all records that have come, and all timers that are due. `now` is milliseconds of a clock
   * that never goes back, `wall` is milliseconds since 1970. Returns true if there was anything to do:
   * then the next turn should follow at once, since it may find more.
   */
  turn(now: number, wall: number): boolean {
    const { state, deadLetters, deduplicated, dispatcher } = this
    state.clock.set(now, wall)
    state.messages.arrival = state.clock.now
    state.latencies.sent(state.clock.now)
    if (state.justRecovered) {
      state.justRecovered = false
      for (const queue of state.queues.loaded.values()) queue.used()
    }
    dispatcher.starved = false
    state.copyLimit.look()
    this.parts.queues.deliveryMemory.look(now)
    this.relief.turn(now)
    this.fanOuts.beginTurn(this.wasBusy)
    // Timers come first, so that no message that has expired is delivered in this turn.
    let any = !this.finishing && state.timers.advance(now, timerBudget)
    // The order matters. A client may publish here and then declare something through another shard,
    // which sends the change here. So this first looks how far the other shards have written, and reads
    // their records only after those of the gateways: what the client has sent earlier is done earlier.
    for (const peer of state.peers) peer?.in.look()
    let records = 0
    for (const end of state.ends) if (end.in.look()) records += this.drainGateway(end)
    for (const peer of state.peers) if (peer !== undefined && this.drainPeer(peer)) any = true
    if (this.fanOuts.turn(records) || records > 0) any = true
    if (state.log.poll()) any = true
    if (state.unwrittenIds.size > 0)
      for (const journal of state.unwrittenIds) if (journal.writeRest()) any = true
    if (this.requests.turn(this.publisher)) any = true
    const { holdsMessages } = this.requests.recovery
    if (this.finishing && (now >= this.deadLettersUntil || !deadLetters.hasRejected))
      this.deadLettersUntil = 0
    else if (!holdsMessages && deadLetters.turn()) any = true
    const holdsDelayed = this.finishing || holdsMessages || state.areConsumersAway
    if (this.parts.delayed.turn(holdsDelayed)) any = true
    if (this.parts.replays.turn()) any = true
    if (this.parts.jobs.turn()) any = true
    if (this.system !== undefined && !this.finishing && this.system.turn()) any = true
    if (deduplicated.turn()) any = true
    if (this.splitting.turn()) any = true
    if (this.serve()) any = true
    const committedBefore = this.lastCommitted
    this.flush(any)
    this.writeCounters(now, any)
    // Only the flush learns of a commit, so the messages that wait for it need another turn.
    const isDue =
      this.lastCommitted !== committedBefore && (deduplicated.awaitsLog || this.splitting.awaitsLog)
    this.wasBusy = state.log.rest(this.awaitsLog()) || any || isDue
    return this.wasBusy
  }

  /**
   * Turns are short and many, so the counters are written once in a while. If a reader needs later ones, it
   * asks for them and wakes the shard.
   */
  private writeCounters(now: number, any: boolean): void {
    const { counters, latencies } = this.state
    const isDue = now >= this.countersDue || counters.isAsked
    if (isDue || !any) latencies.rest()
    if (!isDue) return
    this.countersDue = now + Math.max(countersMs, counters.flush() * countersMsPerQueue)
  }

  /** Sets the time for work that is done between turns. The parameters are those of `turn`. */
  setTime(now: number, wall: number): void {
    const { clock, messages } = this.state
    clock.set(now, wall)
    messages.arrival = clock.now
  }

  /** When the next timer is due, in the time of `now`; `Infinity`: there is none. */
  deadline(): number {
    const { counters, timers } = this.state
    const write = counters.areWritten ? Number.POSITIVE_INFINITY : this.countersDue + countersRestMs
    const due = Math.min(write, this.fanOuts.deadline())
    return this.finishing ? due : Math.min(due, timers.deadline())
  }

  /** Whether backlogs wait for other clients (see FanOutScheduler). */
  get isPaused(): boolean {
    return this.fanOuts.deadline() !== Number.POSITIVE_INFINITY
  }

  /** Called when the node stops. From now on the shard only ends what it has begun. */
  finish(): void {
    this.finishing = true
    this.parts.jobs.finish()
    this.deadLettersUntil = this.state.clock.now + lastDeadLettersMs
  }

  /** Passes on the deliveries that have waited for the log, since the gateways of a cluster read until the end. */
  onLogClosed(): void {
    for (const { lane } of this.state.ends) lane.flush()
  }

  /** Whether all messages that the shard has sent are answered, and the log has their ids. */
  get isFinished(): boolean {
    return (
      this.finishing &&
      this.fanOuts.isEmpty &&
      this.deadLettersUntil === 0 &&
      this.deduplicated.isIdle &&
      this.splitting.isIdle &&
      this.parts.delayed.isIdle &&
      this.state.unwrittenIds.size === 0 &&
      !this.state.peers.some((peer) => peer?.awaitsAnswers)
    )
  }

  /**
   * Makes slabs free whose messages are gone, and moves a few messages out of slabs that are almost
   * empty. Returns true if it should be called again soon.
   */
  sweep(): boolean {
    const { reclaimer, arena, ends } = this.state
    const used = arena.used()
    const waiting = reclaimer.sweep()
    const moving = this.compactor.step()
    this.slabsWait = waiting > 0
    if (arena.used() < used && arena.takeWaiting()) for (const end of ends) end.bell.ring()
    const { arrivals, dispatcher, deadLetters } = this
    const starved = arrivals.starved || dispatcher.starved || deadLetters.starved
    return moving || waiting > 0 || starved || this.state.unwrittenIds.size > 0
  }

  // HOT: the loop over a gateway's records
  /** Returns how many records it has handled: it stops at one for which there is no room. */
  private drainGateway(end: GatewayEnd): number {
    const { state, publisher } = this
    const { words } = end.in
    const { copiesMax } = this
    publisher.copies = 0
    let count = 0
    let requestsLeft = end.name === 'http' ? httpRequestsPerTurn : -1
    if (end.arrival !== 0) state.messages.arrival = end.arrival
    for (let i = end.in.next(); i >= 0; i = end.in.next()) {
      const type = (words[i] as number) & 255
      let done = true
      if (type === Record.publish) done = publisher.copies < copiesMax && publisher.publish(end, i)
      else if (type === Record.streamPublish) done = this.parts.streamClients.publish(end, i)
      else if (type === Record.control) done = this.onControl(end, i)
      else this.onBookkeeping(end, type, i)
      if (!done) {
        end.in.unread(i)
        break
      }
      if (++count % recordsPerFlush === 0) {
        this.serve()
        this.flush()
        if (end.in.release()) end.bell.ring()
      }
      if (type === Record.control && --requestsLeft === 0) break
    }
    if (end.in.release()) end.bell.ring()
    state.messages.arrival = state.clock.now
    return count
  }

  // HOT: once per acknowledgement
  /** Handles a record that follows from earlier messages, which may be those of a fan-out. */
  private onBookkeeping(end: GatewayEnd, type: number, i: number): void {
    const { state } = this
    const { words } = end.in
    this.fanOuts.discount()
    if (type === Record.settle) {
      if (!takesSettlement(this.parts, end, i)) settle(state, end, i)
    } else if (type === Record.credit) credit(end, i)
    else if (type === Record.linkCredit) linkCredit(end, i)
    else if (type === Record.grant) grant(state, end, i)
    else if (type === Record.seal) state.reclaimer.seal(words[i + 1] as number)
    else if (type === Record.arrived) {
      end.arrival = timeOf(words[i + 1] as number, state.clock.now)
      state.messages.arrival = end.arrival
    } else if (type === Record.confirmTimes) {
      state.latencies.confirmed((words[i + 1] as number) / 1000, words[i + 2] as number)
    }
  }

  private onControl(end: GatewayEnd, i: number): boolean {
    const request = end.in.words[i + 1] as number
    const payload = end.assembler.take(end.in, i)
    if (payload === undefined) return true
    const op = unpack<ControlOp>(payload)
    requeueBeforeClose(this.parts, end, op)
    this.gate.pass(end, request, op, (passed) => this.requests.onGateway(end, request, passed))
    return true
  }

  private drainPeer(peer: PeerLink): boolean {
    if (!this.readsAllPeers && peer.shard !== registryShard) return false
    const { words } = peer.in
    let count = 0
    for (let i = peer.in.next(); i >= 0; i = peer.in.next()) {
      const type = (words[i] as number) & 255
      if (this.requests.recovery.holdsMessages) {
        peer.in.unread(i)
        break
      }
      if (type === Record.forward) {
        if (!this.arrivals.take(peer, i)) {
          peer.in.unread(i)
          break
        }
      } else if (type === Record.forwarded) {
        peer.answered(words[i + 1] as number, words[i + 2] as number)
      } else if (type === Record.ask) this.parts.deduplicating.onAsk(peer, i)
      else if (type === Record.judged) {
        this.parts.deduplicating.onJudged(peer, words[i + 1] as number, words[i + 2] as number)
      } else if (type === Record.firstEnded) {
        this.parts.deduplicating.onEnded(peer, words[i + 1] as number, words[i + 2] as number)
      } else {
        const request = words[i + 1] as number
        const payload = peer.assembler.take(peer.in, i)
        if (payload !== undefined) this.requests.onPeer(peer, type, request, payload)
      }
      if (++count % recordsPerFlush === 0) {
        this.serve()
        this.flush()
      }
    }
    if (peer.in.release()) peer.bell.ring()
    this.state.messages.arrival = this.state.clock.now
    return count > 0
  }

  /**
   * Delivers messages: from the queues that were woken, and to the consumers whose ring was full and
   * has room again. Returns whether another turn is due, for example since copies of traced messages have woken queues.
   */
  private serve(): boolean {
    const { state } = this
    let isTurnDue = false
    for (const end of state.ends) {
      // `hasRoom` is true when twice as much is free. So consumers wait until a quarter of the ring is
      // free, and are not woken for each single delivery.
      const mayBeFull = end.stalled.length > 0 || end.answerBytes > 0
      if (!mayBeFull || !end.lane.hasRoom(end.lane.ring.words.length >> 3)) continue
      release(end.stalled, Block.ring)
      // Requests may have waited for this.
      if (end.answerBytes > passingAnswerBytesMax) isTurnDue = true
      end.answerBytes = 0
    }
    this.pumpWoken()
    for (const end of state.ends) if (end.deliveryBudget.renew(this.serveConsumer)) isTurnDue = true
    for (const channel of state.granted) {
      if (channel.tokens === 0 || channel.closed) continue
      channel.outlet.lane.short(Record.unused, channel.id, channel.tokens)
      channel.tokens = 0
    }
    state.granted.length = 0
    return this.firehose.turn() || isTurnDue
  }

  private pumpWoken(): void {
    const { state } = this
    for (let i = 0; i < state.woken.length; i++) {
      const queue = state.woken[i] as Queue
      queue.woken = false
      if (!queue.deleted) queue.pump()
    }
    state.woken.length = 0
  }

  private readonly serveConsumer = (consumer: Consumer): void => {
    release([consumer], Block.ring)
    this.pumpWoken()
  }

  /** Whether anything on this shard waits for the log to be synced further. */
  private awaitsLog(): boolean {
    const { state } = this
    if (this.waitingForLog.length > 0 || this.slabsWait || !state.commitWaits.isEmpty) return true
    if (this.deduplicated.awaitsLog || this.deliveryGate?.isClosed === true) return true
    if (this.splitting.awaitsLog) return true
    for (const peer of state.peers) {
      if (peer !== undefined && peer.arrivals.outstanding() > 0) return true
    }
    return false
  }

  /**
   * Hands new log records to the log's thread, sends the confirms that are due, and publishes all rings.
   * `any`: there was something to do.
   */
  private flush(any: boolean = true): void {
    const { state } = this
    if (any) state.counters.onTold()
    this.deliveryGate?.update()
    state.log.flush()
    if (state.log.committedUpTo !== this.lastCommitted) {
      this.lastCommitted = state.log.committedUpTo
      for (const channel of this.waitingForLog) {
        channel.waitsForLog = false
        state.confirmed(channel)
      }
      this.waitingForLog = []
      state.commitWaits.answer()
    }
    if (state.dirtyChannels.length > 0) this.confirmChannels()
    this.parts.streamClients.announce()
    for (const peer of state.peers) {
      if (peer === undefined) continue
      this.answerPeer(peer)
      peer.lane.flush()
    }
    state.clients.flush()
    for (const { lane } of state.ends) {
      if (this.deliveryGate === undefined) lane.flush()
      else this.deliveryGate.flush(lane)
    }
  }

  private confirmChannels(): void {
    const { state } = this
    const dirty = state.dirtyChannels
    state.dirtyChannels = []
    for (const channel of dirty) {
      channel.confirmsDirty = false
      if (!this.confirm(channel)) state.confirmed(channel)
      else if (channel.confirms.outstanding() > 0 && !channel.waitsForLog) {
        channel.waitsForLog = true
        this.waitingForLog.push(channel)
      }
    }
  }

  // HOT: once per batch and channel
  /** Sends the confirms of a channel that can leave. Returns false if the gateway's ring is full. */
  private confirm(channel: ShardChannel): boolean {
    const { confirms, connection } = channel
    const { state } = this
    // The gate holds a confirm as long as it has to wait. Written later, it would wait behind later deliveries too.
    const committedUpTo = Math.max(state.log.committedUpTo, this.deliveryGate?.position ?? 0)
    const ahead = channel.outlet.holdsConfirms && channel.commitRequest === 0
    while (confirms.advance(committedUpTo, ahead)) {
      const count = confirms.runCount
      if (channel.commitRequest !== 0) {
        this.requests.committed(channel, count, confirms.runRefused)
      } else if (!channel.closed && !channel.outlet.lost) {
        const { lane } = channel.outlet
        const isDue = confirms.runPosition <= committedUpTo
        const size = isDue ? confirmWords : confirmAtWords
        const index = lane.reserve(size)
        if (index < 0) return false
        const { words } = lane.ring
        words[index] = (size << 8) | (isDue ? Record.confirm : Record.confirmAt)
        words[index + 1] = channel.id
        words[index + 2] = count
        words[index + 3] = confirms.runRefused ? 1 : 0
        // Records have 32-bit words, so only the low 32 bits of the position are sent.
        if (!isDue) words[index + 4] = (confirms.runPosition % 2 ** 32) | 0
        lane.ring.commit(size)
      }
      if (!confirms.runRefused && channel.publisher === undefined) {
        state.counters.onProtocol(connection.protocol, ProtocolColumn.confirmed, count)
      }
      confirms.takeRun()
    }
    return true
  }

  private answerPeer(peer: PeerLink): void {
    const { arrivals } = peer
    while (arrivals.advance(this.state.log.committedUpTo)) {
      assert(arrivals.runCount > 0, 'a run has publishes')
      peer.lane.short(
        Record.forwarded,
        arrivals.runCount,
        arrivals.runRefused ? 1 + arrivals.runRefuser : 0,
      )
      arrivals.takeRun()
    }
  }
}
