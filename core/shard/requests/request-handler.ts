// Receives the control requests of gateways and other shards, passes each to its handler, and
// completes those that have to wait.

import type { CommandAnswer, CommandName, CommandOf } from '../../../shared/bus/commands.ts'
import type { ControlOp, KeyValueOp, RequestId } from '../../../shared/bus/control.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { Answer, RequestName } from '../../../shared/bus/replies.ts'
import { Record } from '../../../shared/bus/wire.ts'
import { forAll } from '../../../shared/countdown.ts'
import { noBindingTables } from '../../../shared/topology/no-binding-tables.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { Topology } from '../../../shared/topology/topology.ts'
import { catchUp, describeTopology, summarize } from '../../../shared/topology/topology-catch-up.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { ShardStorage } from '../../model/log/storage.ts'
import type { RegistrySettings } from '../../model/topology/decision.ts'
import { preconditionFailed } from '../../model/topology/refusals.ts'
import { Registry } from '../../model/topology/registry.ts'
import type { RegistryOpName, RegistryOpOf } from '../../model/topology/registry-op.ts'
import type { MetadataStore } from '../../store/metadata/metadata-store.ts'
import type { Publisher } from '../dispatch/publisher.ts'
import { runCommand, runHere } from '../operator/commands.ts'
import type { RegistryAnswer } from '../registry/declarations.ts'
import { Declarations } from '../registry/declarations.ts'
import { TopologyFeed } from '../registry/topology-feed.ts'
import type { GatewayEnd, ShardChannel, ShardConnection } from '../state/connections.ts'
import type { PeerLink } from '../state/peer-link.ts'
import type { PeerOp, PeerReply, QueueUnused } from '../state/shard-requests.ts'
import { ShardRequests } from '../state/shard-requests.ts'
import type { ShardState } from '../state/shard-state.ts'
import { answerAccess, findUser, permittedRows } from './access-requests.ts'
import { ClientIdRequests } from './client-id-requests.ts'
import { ClientIds } from './client-ids.ts'
import {
  closeChannel,
  closeConnection,
  closeKeepersOfIds,
  closeQos2Publishers,
  globalPrefetch,
  openChannel,
  openConnection,
  recheckAccess,
} from './connection-requests.ts'
import { removeConsumer } from './consumer-removal.ts'
import { declare } from './declare-requests.ts'
import { GatewayQuestions } from './gateway-questions.ts'
import { surveyIds } from './id-survey.ts'
import { KeyValueRequests } from './key-value-requests.ts'
import { logIn } from './login-requests.ts'
import { isLookUp, lookUp } from './look-ups.ts'
import { endsWithConsumers, OrphanedQueues } from './orphaned-queues.ts'
import { consume, get, purge, transferTo } from './queue-requests.ts'
import { tellStats } from './queue-stats.ts'
import { Recovery } from './recovery.ts'
import type { ReplyQueues } from './reply-queues.ts'
import type { RequestParts } from './request-parts.ts'
import { forgetIds, onConsumerNotice } from './settlement.ts'
import { isStreamOp } from './stream-clients.ts'
import { isStreamCopyOp, StreamCopyRequests } from './stream-copy-requests.ts'
import { Takeover } from './takeover.ts'
import { applyEffect } from './topology-effects.ts'
import { VhostRows } from './vhost-rows.ts'

type Op<K extends ControlOp['op']> = Extract<ControlOp, { op: K }>

type Inquiry = Op<
  | 'checkAccess'
  | 'watchClients'
  | 'publishEvent'
  | 'findUser'
  | 'permissionsAnswered'
  | 'readTopology'
  | 'askGateways'
  | 'answerQuestion'
  | 'admin'
>

/** A `get` that waits for room in the ring. */
interface PendingGet {
  readonly end: GatewayEnd
  readonly request: RequestId<'get'>
  readonly op: Op<'get'>
}

/** Settings of the registry, and the stores for messages and metadata. */
export interface RequestHandlerOptions {
  readonly registry: RegistrySettings
  readonly storage: ShardStorage
  readonly metadata: MetadataStore
}

export class RequestHandler {
  private readonly parts: RequestParts
  private readonly state: ShardState
  private readonly replies: ReplyQueues
  readonly recovery: Recovery
  private readonly peers: ShardRequests
  /** Undefined on all shards but shard 0, which has the registry. */
  readonly declarations: Declarations | undefined
  private readonly committing: Set<ShardChannel>
  private gets: PendingGet[]
  private readonly clientIds: ClientIds
  private readonly clientIdRequests: ClientIdRequests
  private readonly keyValues: KeyValueRequests | undefined
  readonly vhostRows: VhostRows | undefined
  private readonly feed: TopologyFeed
  private readonly questions: GatewayQuestions
  private readonly orphans: OrphanedQueues
  private readonly copies: StreamCopyRequests
  readonly takeover: Takeover

  constructor(parts: RequestParts, { registry, storage, metadata }: RequestHandlerOptions) {
    const { state } = parts
    this.parts = parts
    this.state = state
    this.replies = parts.replies
    this.recovery = new Recovery(parts, storage)
    this.peers = new ShardRequests()
    this.declarations = state.shard === 0 ? this.createDeclarations(registry, metadata) : undefined
    this.committing = new Set()
    this.gets = []
    this.keyValues = state.shard === 0 ? new KeyValueRequests(metadata) : undefined
    this.vhostRows = this.keyValues && new VhostRows(this.keyValues, state.topology)
    this.feed = new TopologyFeed(state)
    this.copies = new StreamCopyRequests(state, (...request) => this.handle(...request))
    this.questions = new GatewayQuestions(state)
    const { declarations, keyValues: store } = this
    const ofCluster =
      registry.isClustered && declarations && store ? { declarations, store } : undefined
    this.orphans = new OrphanedQueues(state, this.peers, ofCluster)
    this.takeover = new Takeover(state, this.peers, (queues, done) =>
      forAll(
        queues,
        (queue, decided) => {
          if (endsWithConsumers(queue)) this.orphans.deleteIfConsumed(queue, decided)
          else this.deleteAllUnused([queue], decided, true)
        },
        done,
      ),
    )
    this.clientIds = new ClientIds(state.event, this.takeover.recentClientIds)
    this.clientIdRequests = new ClientIdRequests(state, this.clientIds, this.takeover)
  }

  /** Goes on with requests that wait for room or for the disk. True if anything was done. */
  turn(publisher: Publisher): boolean {
    let any = false
    if (this.declarations?.turn() === true) any = true
    if (this.keyValues?.turn() === true) any = true
    if (this.vhostRows?.turn() === true) any = true
    if (this.state.streamCopies.turn()) any = true
    if (this.state.commitWaits.answer()) any = true
    if (this.takeover.kept.turn()) any = true
    if (this.gets.length > 0) {
      const waiting = this.gets
      this.gets = []
      for (const pending of waiting) if (this.tryGet(pending)) any = true
    }
    for (const queue of this.state.unusedQueues.splice(0)) {
      any = true
      if (queue.deleted || this.state.areConsumersAway) continue
      if (queue.consumers.all.size === 0) this.deleteAllUnused([queue], () => {})
    }
    for (const sorted of this.parts.sorts.finished.splice(0)) {
      any = true
      const registry = this.state.peers[0]
      if (registry === undefined) this.runOnRegistry({ op: 'queueSorted', ...sorted }, () => {})
      else this.peers.ask(registry, { peer: 'queueSorted', ...sorted }, () => {})
    }
    for (const channel of this.committing) {
      const progress = publisher.commit(channel)
      if (progress === 'no room') continue
      any = true
      this.committing.delete(channel)
      if (progress === 'done') this.committed(channel, 0, false)
      else this.commitInBacklog(publisher, channel)
    }
    return any
  }

  /** A close waits behind the backlog, so a client that goes away does not get half of its messages published. */
  private commitInBacklog(publisher: Publisher, channel: ShardChannel): void {
    this.parts.backlogs.defer(channel.connection, () => {
      const progress = publisher.commit(channel)
      if (progress === 'no room') this.committing.add(channel)
      else if (progress === 'done') this.committed(channel, 0, channel.closed)
      return progress !== 'unfinished'
    })
  }

  /** Carries out an operator's command. Only shard 0 can do this. */
  command<K extends CommandName>(
    command: CommandOf<K>,
    done: (answer: CommandAnswer<K>) => void,
    user?: string,
  ): void {
    if (this.declarations !== undefined)
      runCommand(this.parts, this.peers, this.declarations, command, done, user)
  }

  /** Runs a request of the node itself on the registry. Only shard 0 can do this. */
  runOnRegistry<K extends RegistryOpName>(
    op: RegistryOpOf<K>,
    done: (answer: RegistryAnswer<K>) => void,
  ): void {
    this.declarations?.run(op, undefined, done)
  }

  /**
   * Makes all shards restore their messages, when the metadata is applied. Only shard 0 does this.
   */
  recover(done: () => void): void {
    const { peers } = this.state
    const askPeers = (answered: () => void): void => {
      this.peers.askAll(peers, { peer: 'recover' }, answered)
      // The request is sent now, so that the other shards restore their messages at the same time.
      for (const peer of peers) peer?.lane.flush()
    }
    const restoreOwn = (restored: () => void): void => this.recovery.run(restored)
    forAll([askPeers, restoreOwn], (begin, finished) => begin(finished), done)
  }

  onGateway(end: GatewayEnd, request: number, op: ControlOp): void {
    this.state.audit?.onRequest(end, request, op)
    if (!this.copies.holds(end, request, op)) this.handle(end, request, op)
  }

  private handle(end: GatewayEnd, request: number, op: ControlOp): void {
    if (isStreamCopyOp(op)) return this.copies.run(end, request, op)
    if (isStreamOp(op)) return this.parts.streamClients.run(end, request, op, this.takeover)
    if (isLookUp(op)) return lookUp(this.state, end, request, op)
    switch (op.op) {
      case 'authenticate':
        return logIn(this.state, this.declarations, op, this.answerTo(end, request))
      case 'openConnection':
        return this.onOpenConnection(end, request, op)
      case 'closeConnection':
        return this.onCloseConnection(end, request, op)
      case 'keepDeliveries':
      case 'restored':
        return this.takeover.onRequest(end, request, op)
      case 'recheckAccess':
        return this.state.reply<'recheckAccess'>(end, request, recheckAccess(this.parts, end, op))
      case 'openChannel':
        return this.onOpenChannel(end, request, op)
      case 'closeChannel':
        return this.onCloseChannel(end, request, op)
      case 'globalPrefetch':
        return globalPrefetch(end, op)
      case 'setPrefetch':
      case 'claimDeferred':
      case 'modify':
        return onConsumerNotice(this.state, end, op)
      case 'fence':
        return this.onFence(end, request, op)
      case 'txCommit':
      case 'txRollback':
        return this.onTransaction(end, request, op)
      case 'consume':
        return this.onConsume(end, request, op)
      case 'cancel':
        return this.onCancel(end, request, op)
      case 'get':
        return void this.tryGet({ end, request, op })
      case 'sync':
        return this.onSync(end, request, op)
      case 'takeClientId':
      case 'findClients':
        return this.clientIdRequests.run(end, request, op)
      case 'openSubscription':
      case 'bindSubscription':
      case 'unbindSubscription':
      case 'subscriptionWritten':
      case 'subscriptionFilters':
        return this.parts.subscriptions.run(end, request, op)
      case 'keyValueWrite':
      case 'keyValueGet':
      case 'keyValueScan':
      case 'keyValueTake':
        return this.onKeyValue(end, request, op)
      case 'queuePurge':
        return purge(this.state, end, request, op)
      case 'transfer':
        return transferTo(this.state, end, request, op)
      case 'checkAccess':
      case 'watchClients':
      case 'publishEvent':
      case 'findUser':
      case 'permissionsAnswered':
      case 'readTopology':
      case 'askGateways':
      case 'answerQuestion':
      case 'admin':
        return this.onInquiry(end, request, op)
      default:
        return declare(this.parts, this.peers, this.declarations, end, request, op)
    }
  }

  private onKeyValue(end: GatewayEnd, request: number, op: KeyValueOp): void {
    // A write without rows still removes the receipts that it names.
    this.keyValues?.run(
      op.op === 'keyValueWrite' ? { ...op, rows: permittedRows(this.state, op.rows) } : op,
      this.answerTo<KeyValueOp['op']>(end, request),
    )
  }

  /** What tells about the node, and commands of operators. */
  private onInquiry(end: GatewayEnd, request: number, op: Inquiry): void {
    switch (op.op) {
      case 'checkAccess':
        return answerAccess(this.state, end, request, op)
      case 'watchClients':
        return this.state.clients.set(end, op.isWatching)
      case 'findUser':
        return this.state.reply<'findUser'>(end, request, findUser(this.state, op.user))
      case 'permissionsAnswered':
        return this.parts.backendQuestions.onAnswer(end.connections[op.connection], op.allowed)
      case 'readTopology':
        return this.state.reply<'readTopology'>(end, request, { changes: this.feed.next(end) })
      case 'askGateways':
        return this.questions.ask(end, request, op)
      case 'answerQuestion':
        return this.questions.onAnswer(end, op)
      case 'admin':
        return this.command<CommandName>(op.command, this.answerTo<'admin'>(end, request), op.user)
      case 'publishEvent':
        return this.state.outbox?.onEvent(op.key, op.facts)
    }
  }

  private onConsume(end: GatewayEnd, request: RequestId<'consume'>, op: Op<'consume'>): void {
    consume(this.parts, end, request, op)
    this.takeover.kept.onConsume(end, op)
    if (op.resumable === true) this.orphans.onConsumer(end.consumers[op.consumer])
  }

  private onSync(end: GatewayEnd, request: RequestId<'sync'>, op: Op<'sync'>): void {
    const { state } = this
    const reply = (): void => state.reply<'sync'>(end, request, {})
    const hadIds = forgetIds(state, end, op)
    if (op.atOnce && !hadIds) reply()
    else state.commitWaits.add(reply)
  }

  onPeer(peer: PeerLink, type: number, request: number, payload: Uint8Array): void {
    if (type === Record.reply) {
      this.peers.onReply(request, payload)
      return
    }
    const op = unpack<PeerOp>(payload)
    const answer = (reply: PeerReply | PeerOp): void =>
      peer.lane.control(Record.reply, request, pack(reply))
    const { queues, topology } = this.state
    switch (op.peer) {
      case 'apply':
        this.applyChanges(op.changes)
        topology.noteIds(op.lastId ?? 0, op.renewed)
        if (op.lifted !== undefined) queues.seals.lift(op.lifted)
        return answer({})
      case 'fence':
        return answer({})
      case 'recover':
        return this.recovery.run(() => answer({}))
      case 'storedIds':
        return this.recovery.tellStoredIds((ids) => answer({ ids }))
      case 'awaitTakeover':
        return this.takeover.whenOver(() => answer({}))
      case 'digestTopology':
        return answer({ peer: 'describeTopology', ...summarize(topology) })
      case 'describeTopology': {
        const description = describeTopology(topology, op)
        const seals = this.declarations?.sealsOn(peer.shard) ?? []
        const { lastId, renewedIds: renewed } = topology
        return answer({ peer: 'catchUp', ...description, lastId, renewed, seals })
      }
      case 'catchUp':
        this.catchUp(op)
        queues.seals.replaceAll(op.seals)
        return this.recovery.run(() => answer({}))
      case 'outcomeUnknown':
        closeQos2Publishers(this.state)
        return answer({})
      case 'absence':
        this.onAbsence(peer, op.isAbsent)
        return answer({})
      case 'queueStats':
        return tellStats(this.state, this.takeover, op.queue, op.seal, answer)
      case 'queueConsumed':
      case 'queueOrphaned':
        return this.orphans.onRequest(op, () => answer({}))
      case 'queueUnused':
        return this.takeover.whenChecked(op.queue, () => this.deleteUnused(op, () => answer({})))
      case 'queueSorted':
        return this.runOnRegistry({ ...op, op: 'queueSorted' }, () => answer({}))
      case 'replyOpen':
        return answer({ open: this.replies.isOpen(op.key) })
      case 'command':
        return runHere<CommandName>(this.parts, op.command, (reply) => answer({ reply }))
    }
  }

  private onAbsence(peer: PeerLink, isAbsent: boolean): void {
    peer.isAbsent = isAbsent
    if (!isAbsent) return this.state.copyLimit.relieve()
    peer.absences++
    closeKeepersOfIds(this.state, peer.shard)
  }

  private answerTo<K extends RequestName>(
    end: GatewayEnd,
    request: RequestId<K>,
  ): (answer: Answer<K>) => void {
    return (answer) => this.state.reply(end, request, answer)
  }

  /**
   * Notes that `count` messages of a transaction are durable. The commit is answered when all are.
   */
  committed(channel: ShardChannel, count: number, refused: boolean): void {
    channel.commitOpen -= count
    if (refused) channel.commitRefused = true
    if (channel.commitRequest === 0 || channel.commitOpen > 0 || channel.held.length > 0) return
    const request: RequestId<'txCommit'> = channel.commitRequest
    const error = preconditionFailed('partial tx completion')
    channel.commitRequest = 0
    this.state.reply(channel.outlet, request, channel.commitRefused ? { error } : {})
    channel.commitRefused = false
  }

  /** See Shard.loseGateway. */
  loseGateway(end: GatewayEnd, isMoving: boolean): void {
    this.takeover.onGatewayLost(end)
    if (isMoving) {
      this.takeover.onMoving(end)
      this.parts.streamClients.onMoving(end)
    } else for (const other of this.state.ends) this.takeover.tellOfLostGateway(other)
    for (const connection of end.connections) {
      if (connection === undefined) continue
      if (isMoving) this.close(end, connection)
      else this.endConnection(end, connection, () => {})
    }
    this.questions.onLost(end)
  }

  applyChanges(changes: readonly TopologyChange[], user?: string): void {
    const { topology } = this.state
    for (const change of changes) {
      if (user !== undefined) this.state.outbox?.onChange(change, user)
      for (const effect of topology.apply(change)) {
        applyEffect(this.parts, effect)
        if (effect.effect === 'queueDeleted') this.orphans.onDeleted(effect.queue)
        if (effect.effect === 'queueConfigured' && user !== undefined)
          this.state.outbox?.onPolicyApplied(effect.queue, user)
      }
      if (change.change === 'vhostDeleted') this.vhostRows?.sweep()
    }
    this.feed.tell(changes)
  }

  /** Makes the queues of the topology that the shard has preloaded as a standby. */
  adoptTopology(): void {
    for (const effect of this.state.topology.effectsOfAll()) applyEffect(this.parts, effect)
  }

  private catchUp(op: Extract<PeerOp, { peer: 'catchUp' }>): void {
    const { topology } = this.state
    if (this.recovery.hasBegun) {
      catchUp(topology, op, (change) => this.applyChanges([change]))
      return topology.noteIds(op.lastId, op.renewed)
    }
    // What the shard has preloaded had no effects. It may be ahead of the registry, and messages for
    // those later queues would be dropped if `lastId` stayed.
    catchUp(topology, op, (change) => topology.apply(change))
    topology.noteIds(op.lastId, op.renewed)
    topology.lastId = op.lastId
    this.adoptTopology()
  }

  private createDeclarations(settings: RegistrySettings, metadata: MetadataStore): Declarations {
    const topology = new Topology(noBindingTables)
    const isAbsent = (shard: number): boolean => this.state.peers[shard]?.isAbsent === true
    return new Declarations(new Registry(topology, { ...settings, isAbsent }), topology, {
      state: this.state,
      peers: this.peers,
      metadata,
      applyChanges: (changes, user) => this.applyChanges(changes, user),
      beginReplays: (changes) => this.parts.replays.begin(changes),
      canSurvey: () => this.recovery.hasBegun,
      survey: (done) => surveyIds(this.state, this.peers, this.recovery, this.vhostRows, done),
      tellStats: (queue, seal, answer) => tellStats(this.state, this.takeover, queue, seal, answer),
    })
  }

  private tryGet(pending: PendingGet): boolean {
    if (pending.end.lost || get(this.parts, pending.end, pending.request, pending.op)) return true
    this.gets.push(pending)
    return false
  }

  private onOpenConnection(
    end: GatewayEnd,
    request: RequestId<'openConnection'>,
    op: Op<'openConnection'>,
  ): void {
    const { state } = this
    if (this.declarations === undefined) {
      openConnection(state, end, op)
      return
    }
    const gone = this.takeover.checkResumed(end, op)
    if (gone !== undefined) return state.refuse(end, request, gone)
    const { underLimit, vhostConnections, userConnections } = state.openCounts
    const asked = {
      ...op,
      open: this.openConnections(),
      openInVhost: vhostConnections.of(op.vhost),
      openOfUser: userConnections.of(op.user),
      openUnderLimit: underLimit.of(op.limit),
    }
    this.declarations.run(asked, undefined, (answer) => {
      if (answer.error === undefined) openConnection(state, end, op)
      state.reply(end, request, answer)
    })
  }

  private onCloseConnection(
    end: GatewayEnd,
    request: RequestId<'closeConnection'>,
    op: Op<'closeConnection'>,
  ): void {
    const connection = end.connections[op.connection]
    const done = (): void => this.state.reply(end, request, {})
    if (connection === undefined) done()
    else this.endConnection(end, connection, done)
  }

  private onFence(end: GatewayEnd, request: RequestId<'fence'>, op: Op<'fence'>): void {
    const { state } = this
    const askPeers = (): void =>
      this.peers.askAll(state.peers, { peer: 'fence' }, () => state.reply(end, request, {}))
    if (end.channels[op.channel]?.usesDeduplication) this.parts.deduplicated.afterPending(askPeers)
    else askPeers()
  }

  /**
   * Opens a channel. The registry's shard refuses it if the user or the node has too many. The other shards are
   * only told of it.
   */
  private onOpenChannel(
    end: GatewayEnd,
    request: RequestId<'openChannel'>,
    op: Op<'openChannel'>,
  ): void {
    const { state, declarations } = this
    const connection = end.connections[op.connection]
    if (connection === undefined || declarations === undefined || request === 0) {
      openChannel(state, end, op)
      state.reply(end, request, {})
      return
    }
    const { user } = connection
    const { limit } = op
    const open = state.openCounts.userChannels.of(user)
    const openUnderLimit = state.openCounts.underLimit.of(limit)
    declarations.run(
      { op: 'openUserChannel', user, open, limit, openUnderLimit },
      undefined,
      (reply) => {
        if (reply.error === undefined) openChannel(state, end, op)
        state.reply(end, request, reply)
      },
    )
  }

  private openConnections(): number {
    let count = 0
    for (const end of this.state.ends) count += end.connectionCount
    return count
  }

  /** Returns the auto-delete queues that have lost their last consumer. */
  private close(end: GatewayEnd, connection: ShardConnection): QueueRecord[] {
    const channels = [...connection.channels]
    const unused = closeConnection(this.parts, end, connection)
    for (const channel of channels) this.dropCommit(channel)
    return unused
  }

  private endConnection(end: GatewayEnd, connection: ShardConnection, done: () => void): void {
    const unused = this.close(end, connection)
    const gone = (): void => {
      // The client id is freed last, so that its next owner finds the exclusive queues deleted.
      this.clientIds.release(connection)
      done()
    }
    this.deleteAllUnused(unused, () => {
      if (this.declarations === undefined) gone()
      else this.declarations.removeOwner(connection.owner, gone)
    })
  }

  private onCloseChannel(
    end: GatewayEnd,
    request: RequestId<'closeChannel'>,
    op: Op<'closeChannel'>,
  ): void {
    const channel = end.channels[op.channel]
    if (channel === undefined) {
      this.state.reply(end, request, {})
      return
    }
    const unused = closeChannel(this.parts, end, channel)
    this.dropCommit(channel)
    this.deleteAllUnused(unused, () => this.state.reply(end, request, {}))
  }

  // Drops what the commit of a closed channel has not dispatched yet. The commit is answered when
  // the rest is durable.
  private dropCommit(channel: ShardChannel): void {
    if (this.committing.delete(channel)) this.committed(channel, 0, true)
  }

  private onCancel(end: GatewayEnd, request: RequestId<'cancel'>, op: Op<'cancel'>): void {
    const consumer = end.consumers[op.consumer]
    const unused = consumer === undefined ? undefined : removeConsumer(this.state, end, consumer)
    if (consumer !== undefined) {
      this.replies.closeQueue(consumer.channel as ShardChannel, consumer.queue)
    }
    this.deleteAllUnused(unused === undefined ? [] : [unused], () =>
      this.state.reply(end, request, {}),
    )
  }

  private onTransaction(
    end: GatewayEnd,
    request: RequestId<'txCommit' | 'txRollback'>,
    op: Op<'txCommit' | 'txRollback'>,
  ): void {
    const channel = end.channels[op.channel]
    if (channel === undefined) {
      this.state.reply(end, request, {})
    } else if (op.op === 'txRollback') {
      for (const { row } of channel.held) this.state.messages.release(row)
      channel.held.length = 0
      this.state.reply(end, request, {})
    } else if (channel.failed) {
      this.state.refuse(end, request, preconditionFailed('channel is closing'))
    } else {
      channel.commitRequest = request
      this.committing.add(channel)
    }
  }

  private deleteAllUnused(
    queues: readonly { readonly id: number }[],
    done: () => void,
    ifAbandoned = false,
  ): void {
    const registry = this.state.peers[0]
    const deleteOne = ({ id }: { readonly id: number }, deleted: () => void): void => {
      const op = { peer: 'queueUnused', queue: id, ifAbandoned } as const
      if (registry === undefined) this.deleteUnused(op, deleted)
      else this.peers.ask(registry, op, deleted)
    }
    forAll(queues, deleteOne, done)
  }

  private deleteUnused({ queue, ifAbandoned }: QueueUnused, done: () => void): void {
    const { declarer = '', owner } = this.state.topology.queuesById.get(queue) ?? {}
    if (ifAbandoned && this.state.resumableConnections.has(declarer)) return done()
    // An exclusive queue whose connection has missed a takeover may still have that one's consumer on another leader.
    const ifUnused = owner === undefined || !ifAbandoned
    this.declarations?.run({ op: 'queueGone', queueId: queue, ifUnused }, undefined, done)
  }
}
