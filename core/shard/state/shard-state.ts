// The data of a shard: its messages, its queues, what is declared, and its links to gateways and other
// shards. The parts of a shard that do the work all share this object; `Shard` builds them.

import type { Audit } from '../../../shared/audit.ts'
import type { Arena } from '../../../shared/bus/arena.ts'
import type { RequestId, ShardEvent } from '../../../shared/bus/control.ts'
import { pack } from '../../../shared/bus/control.ts'
import { createNodeWords } from '../../../shared/bus/link.ts'
import type { ShardCounters as CounterMemories } from '../../../shared/bus/mail.ts'
import type { Answer, RequestName } from '../../../shared/bus/replies.ts'
import type { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import type { SlabWriter } from '../../../shared/bus/slab-writer.ts'
import { SlotTable } from '../../../shared/bus/slot-table.ts'
import { Record } from '../../../shared/bus/wire.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { Refusal } from '../../../shared/errors.ts'
import type { WriteLog } from '../../../shared/log.ts'
import type { ClientProtocol } from '../../../shared/statistics/client-protocols.ts'
import type { Grant } from '../../../shared/topology/rights.ts'
import { rightsOf } from '../../../shared/topology/rights.ts'
import { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyDigests } from '../../../shared/topology/topology-digests.ts'
import type { IdJournal } from '../../model/dedup/id-journal.ts'
import { UnreadIds } from '../../model/dedup/id-journal.ts'
import type { DelayedMessages } from '../../model/delay/delayed-messages.ts'
import type { Log } from '../../model/log/log.ts'
import { EntryCopier } from '../../model/message/entry-copier.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { ReadSlabs } from '../../model/message/read-slabs.ts'
import type { ShardMemory } from '../../model/message/shard-memory.ts'
import type { DeliveryHolder } from '../../model/queue/delivery-holder.ts'
import { Latencies } from '../../model/queue/latencies.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { bindingTables } from '../../model/routing/binding-tables.ts'
import { Router } from '../../model/routing/router.ts'
import type { StreamQueue } from '../../model/stream/stream-queue.ts'
import { ShardClock } from '../../model/time/clock.ts'
import { TimerWheel } from '../../model/time/timer-wheel.ts'
import { AdditionAllowance } from './addition-allowance.ts'
import { ClientWatch } from './client-watch.ts'
import { CommitWaits } from './commit-waits.ts'
import type { GatewayEnd, ShardChannel, ShardConnection } from './connections.ts'
import { CopyLimit } from './copy-limit.ts'
import { LoginAttempts } from './login-attempts.ts'
import { LoginGuard } from './login-guard.ts'
import { OpenCounts } from './open-counts.ts'
import type { PeerLink } from './peer-link.ts'
import { createRateMemory, PublishRates } from './publish-rates.ts'
import { QueueTable } from './queue-table.ts'
import { RecentHistories } from './recent-histories.ts'
import { RecentMap } from './recent-map.ts'
import { RequestAudit } from './request-audit.ts'
import { ShardCounters } from './shard-counters.ts'
import { StreamCopies } from './stream-copies.ts'
import { SystemOutbox } from './system-outbox.ts'

/** The next connection of a user whose scope is forgotten gets a new one. */
const scopesKept = 4096

export interface ShardStateOptions {
  readonly shards: number
  readonly memory: ShardMemory
  readonly log: Log
  /** Bytes of messages that each queue may keep in memory although they are on disk too. */
  readonly queueMemoryBudget: number
  /** The classic queues that treat every message as persistent. Without it, there are none. */
  readonly replicatesTransient?: Config['cluster.replicate_transient']
  readonly digests?: TopologyDigests | undefined
  /** The setting `stream.max_tracked_names`. Without it, there is no limit. */
  readonly trackedNamesMax?: number
  /** As the HTTP API tells it. */
  readonly nodeName?: string | undefined
  /** Returns the next random number, from 0 to 2^32 - 1. */
  readonly random: () => number
  /** Without it, nothing is written to the node's log. */
  readonly report?: WriteLog | undefined
  readonly loginRules?: Config | undefined
  readonly audit?: Audit | undefined
  readonly systemExchanges?: Config | undefined
  /** The memory of createRateMemory. Without it, publish rates hold for this shard alone. */
  readonly rates?: SharedArrayBuffer | undefined
  /** Without it, nobody reads what the shard counts. */
  readonly counters?: CounterMemories | undefined
  /** Without them, the shard takes no notice of a memory alarm. */
  readonly nodeWords?: SharedArrayBuffer | undefined
  /** See CopyLimit. Without it, there is no limit. */
  readonly alarmCopiesMax?: number | undefined
}

export class ShardState implements ShardMemory {
  readonly nodeName: string
  readonly shard: number
  readonly shards: number
  readonly arena: Arena
  readonly reclaimer: SlabReclaimer
  readonly slabs: SlabWriter
  /** See ShardMemory. */
  readonly readSlabs: ReadSlabs
  readonly messages: MessageTable
  readonly log: Log
  readonly commitWaits: CommitWaits
  readonly queueMemoryBudget: number
  readonly replicatesTransient: Config['cluster.replicate_transient']
  readonly trackedNamesMax: number
  readonly clock: ShardClock
  readonly timers: TimerWheel
  readonly copier: EntryCopier
  /** The messages that exchanges delay on this shard, by the id of the exchange. */
  readonly delayed: Map<number, DelayedMessages>
  readonly histories: RecentHistories
  readonly topology: Topology
  readonly router: Router
  /** Returns the next random number, from 0 to 2^32 - 1. */
  readonly random: () => number
  readonly report: WriteLog
  readonly queues: QueueTable
  readonly holders: SlotTable<DeliveryHolder>
  /** For each queue that clients read with `basic.get`, the holder of those deliveries. */
  readonly getters: Map<Queue, DeliveryHolder>
  readonly ends: GatewayEnd[]
  /** The links to the other shards, by their numbers; undefined at this shard's own number. */
  readonly peers: (PeerLink | undefined)[]
  /** Queues whose `pump` has to be called in this turn. */
  readonly woken: Queue[]
  /**
   * Consumers may be on their way from the last leader of a cluster, or to the next one (requests/takeover.ts).
   * Meanwhile nothing expires and delayed messages wait, since only a consumer keeps some messages from being dropped.
   */
  areConsumersAway: boolean
  /** Channels whose confirms may have advanced in this turn. */
  dirtyChannels: ShardChannel[]
  /** Channels that have got tokens in this turn. Tokens that are left over are given back. */
  readonly granted: ShardChannel[]
  /** Streams that have grown, so the gateways that read them have to be told. */
  readonly advancedStreams: Set<StreamQueue>
  readonly streamCopies: StreamCopies
  /** Queues that have to be deleted, since nobody uses them. */
  readonly unusedQueues: Queue[]
  /**
   * The messages have just been read back after a restart. The time that this took must not count
   * against queues with `x-expires`.
   */
  justRecovered: boolean
  readonly unreadIds: UnreadIds
  readonly unwrittenIds: Set<IdJournal> = new Set()
  /** Counts for the whole node: every connection is open on every shard. */
  readonly openCounts: OpenCounts
  /** On the registry's shard: the connections that a journal follows, by their `owner`. */
  readonly resumableConnections: Map<string, ShardConnection> = new Map()
  /** All of the node's are on the registry's shard. */
  readonly loginAttempts: LoginAttempts
  readonly loginGuard: LoginGuard | undefined
  readonly audit: RequestAudit | undefined
  readonly rates: PublishRates
  readonly counters: ShardCounters
  readonly clients: ClientWatch
  readonly outbox: SystemOutbox | undefined
  readonly latencies: Latencies
  /** See NodeWord. */
  readonly nodeWords: Int32Array
  readonly copyLimit: CopyLimit
  readonly allowance: AdditionAllowance
  private lastScope = 0
  private readonly scopes: RecentMap<number>

  constructor({ shards, memory, log, ...options }: ShardStateOptions) {
    this.nodeName = options.nodeName ?? 'warren'
    this.shard = memory.shard
    this.shards = shards
    this.arena = memory.arena
    this.reclaimer = memory.reclaimer
    this.slabs = memory.slabs
    this.readSlabs = memory.readSlabs
    this.messages = memory.messages
    this.log = log
    this.commitWaits = new CommitWaits(log)
    this.queueMemoryBudget = options.queueMemoryBudget
    this.replicatesTransient = options.replicatesTransient ?? 'none'
    this.trackedNamesMax = options.trackedNamesMax ?? Number.POSITIVE_INFINITY
    this.clock = new ShardClock()
    this.timers = new TimerWheel()
    this.copier = new EntryCopier(this.arena, this.slabs)
    this.delayed = new Map()
    this.histories = new RecentHistories(this.messages)
    this.topology = new Topology(bindingTables, { digests: options.digests, isCopy: true })
    this.router = new Router(options.random)
    this.random = options.random
    this.report = options.report ?? (() => {})
    this.queues = new QueueTable()
    this.holders = new SlotTable()
    this.getters = new Map()
    this.ends = []
    this.peers = new Array<PeerLink | undefined>(shards).fill(undefined)
    this.woken = []
    this.areConsumersAway = false
    this.dirtyChannels = []
    this.granted = []
    this.advancedStreams = new Set()
    this.streamCopies = new StreamCopies(this)
    this.unusedQueues = []
    this.justRecovered = false
    this.unreadIds = new UnreadIds()
    this.openCounts = new OpenCounts()
    this.loginAttempts = new LoginAttempts()
    this.loginGuard =
      options.loginRules && new LoginGuard(options.loginRules, this.report, options.audit)
    this.audit = options.audit && new RequestAudit(options.audit)
    this.rates = new PublishRates(options.rates ?? createRateMemory())
    this.counters = new ShardCounters(options.counters)
    this.clients = new ClientWatch(this)
    this.outbox = options.systemExchanges && new SystemOutbox(this, options.systemExchanges)
    this.latencies = new Latencies(this.clock, options.counters)
    this.nodeWords = new Int32Array(options.nodeWords ?? createNodeWords())
    this.copyLimit = new CopyLimit(this, options.alarmCopiesMax ?? Number.POSITIVE_INFINITY)
    this.allowance = new AdditionAllowance(this.nodeWords, this.clock)
    this.scopes = new RecentMap(scopesKept)
  }

  /** A number for a user, a vhost and a protocol, whose connections share their routes. No others ever get it. */
  private scopeOf(user: string, vhost: number, protocol: ClientProtocol): number {
    const key = `${protocol} ${vhost} ${user}`
    let scope = this.scopes.get(key)
    if (scope === undefined) {
      scope = ++this.lastScope
      this.scopes.set(key, scope)
    }
    return scope
  }

  /** Gives a connection other rights. Routes that were permitted by its earlier ones are not used again. */
  setGrant(connection: ShardConnection, grant: Grant | undefined): void {
    const { protocol, user, vhost } = connection
    connection.rights = grant && rightsOf(grant)
    const isOrdinary = grant === undefined && connection.arrival === undefined
    connection.scope = isOrdinary ? this.scopeOf(user, vhost.id, protocol) : ++this.lastScope
    for (const channel of connection.channels) channel.lastRoute = undefined
  }

  /** Makes the shard call `pump` of the queue before its turn ends. */
  readonly wake = (queue: Queue): void => {
    if (queue.woken) return
    queue.woken = true
    this.woken.push(queue)
  }

  /** Notes that confirms of the channel may have advanced. */
  readonly confirmed = (channel: ShardChannel): void => {
    if (channel.confirmsDirty) return
    channel.confirmsDirty = true
    this.dirtyChannels.push(channel)
  }

  readonly event = (end: GatewayEnd, event: ShardEvent): void => {
    this.audit?.onEvent(end, event)
    if (!end.lost) end.lane.control(Record.control, 0, pack(event))
  }

  /** The channel takes no further publishes, and its gateway closes it. */
  failChannel(channel: ShardChannel, error: Refusal): void {
    channel.failed = true
    this.event(channel.outlet, { event: 'channelError', channel: channel.id, error })
  }

  /** Answers a request of a gateway. Number 0 means that the gateway wants no answer. */
  reply<K extends RequestName>(
    end: GatewayEnd,
    request: RequestId<K>,
    answer: Answer<NoInfer<K>>,
  ): void {
    this.audit?.onReply(end, request, answer)
    if (request === 0 || end.lost) return
    const bytes = pack(answer)
    end.lane.control(Record.reply, request, bytes)
    end.answerBytes += bytes.length
  }

  refuse(end: GatewayEnd, request: number, error: Refusal): void {
    this.reply(end, request, { error })
  }
}
