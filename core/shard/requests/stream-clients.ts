// Clients of the stream protocol, on the shard that owns their stream: publishers, subscriptions,
// and gateways that are told how far streams are committed.

import type { ControlOp, RequestId } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { StreamOp } from '../../../shared/bus/stream-op.ts'
import { Record, streamPublishEntryAt } from '../../../shared/bus/wire.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { highWord, lowWord } from '../../../shared/bytes/words.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal, resourceText } from '../../../shared/errors.ts'
import { fieldOf, integerOf } from '../../../shared/message/value.ts'
import { replacedParameter, replacedRefusal } from '../../../shared/standby.ts'
import { ProtocolColumn } from '../../../shared/statistics/columns.ts'
import { readCopyHead } from '../../../shared/stream/copy.ts'
import { readId } from '../../../shared/stream/publishing-id.ts'
import { checkAccess } from '../../../shared/topology/permissions.ts'
import type { ExchangeRecord, QueueRecord } from '../../../shared/topology/records.ts'
import type { ResourceKind } from '../../../shared/topology/rights.ts'
import { isUnfinished } from '../../../shared/topology/super-streams.ts'
import type { ActiveGroup, GroupMember } from '../../model/stream/active-group.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import { closed, noExchange, noQueue } from '../../model/topology/refusals.ts'
import { chargePublish, ratesOf } from '../dispatch/publish-pauses.ts'
import type { GatewayEnd, ShardChannel, ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { StreamPublisher } from '../state/stream-publisher.ts'
import type { Takeover } from './takeover.ts'

type Op<K extends StreamOp['op']> = Extract<StreamOp, { op: K }>
/** The requests that ask about one stream. */
type StreamQuestion = 'publisherSequence' | 'streamQueryOffset' | 'streamTracking' | 'streamStats'

/**
 * A subscription to a stream. The gateway reads the files of the stream itself. The shard tells it
 * how far it may read and, in a group with a single active consumer, who is active.
 */
class Subscription implements GroupMember {
  readonly end: GatewayEnd
  readonly slot: number
  readonly stream: StreamQueue
  readonly connection: ShardConnection
  /** Empty if it has none. */
  name: string
  group: ActiveGroup | undefined
  private readonly onTurn: (subscription: Subscription, active: boolean) => void
  private onStopped: (() => void) | undefined

  constructor(
    end: GatewayEnd,
    { name, subscription: slot }: Op<'streamSubscribe'>,
    stream: StreamQueue,
    connection: ShardConnection,
    onTurn: (subscription: Subscription, active: boolean) => void,
  ) {
    this.end = end
    this.slot = slot
    this.stream = stream
    this.connection = connection
    this.name = name
    this.group = undefined
    this.onTurn = onTurn
    this.onStopped = undefined
  }

  activate(): void {
    this.onTurn(this, true)
  }

  deactivate(done: () => void): void {
    this.onStopped = done
    this.onTurn(this, false)
  }

  /** The client has stopped reading, as `deactivate` demanded. */
  stopped(): void {
    const { onStopped } = this
    this.onStopped = undefined
    onStopped?.()
  }
}

export class StreamClients {
  private readonly state: ShardState
  /** All subscriptions, by gateway and by the slot that it has given them. */
  private readonly subscriptions: Map<GatewayEnd, Map<number, Subscription>>
  private readonly byConnection: Map<ShardConnection, Set<Subscription>> = new Map()
  private readonly publishers: Map<StreamQueue, Set<ShardChannel>>

  constructor(state: ShardState) {
    this.state = state
    this.subscriptions = new Map()
    this.publishers = new Map()
  }

  run(end: GatewayEnd, request: number, op: StreamOp, takeover: Takeover): void {
    switch (op.op) {
      case 'declarePublisher':
        return this.declarePublisher(end, request, op)
      case 'streamSubscribe':
        return this.subscribe(end, request, op, takeover)
      case 'streamUnsubscribe':
        this.drop(this.subscriptions.get(end)?.get(op.subscription))
        return this.state.reply<'streamUnsubscribe'>(end, request, {})
      case 'streamStopped':
        return this.subscriptions.get(end)?.get(op.subscription)?.stopped()
      case 'streamCounts':
        return this.count(op)
      case 'publisherSequence':
        return this.answer(end, request, op, 'either', ({ sequences }) => ({
          sequence: sequences.get(op.reference) ?? 0,
        }))
      case 'streamQueryOffset':
        return this.answer(end, request, op, 'read', (stream) => ({
          offset: stream.storedOffset(op.name),
        }))
      case 'streamTracking':
        return this.answer(end, request, op, 'read', ({ offsets, sequences }) => ({
          offsets: [...offsets.byName],
          // These become JSON, for which a gateway cannot take a bigint.
          sequences: [...sequences].map(([reference, id]) => [reference, Number(id)] as const),
        }))
      case 'streamStats':
        return this.answer(end, request, op, 'read', (stream) => ({
          id: stream.id,
          first: stream.first,
          end: stream.end,
          folder: stream.log.folder,
        }))
      case 'streamStoreOffset':
        return this.storeOffset(end, op)
      case 'describeStreams':
        return this.describe(end, request, op)
      case 'superStream':
        return this.route(end, request, op)
    }
  }

  // HOT: once per batch of a stream client
  /**
   * Handles the streamPublish record at index `i`. Returns false, without any effect, if there is
   * no room for the messages yet.
   */
  publish(end: GatewayEnd, i: number): boolean {
    const { state } = this
    const { words } = end.in
    const channel = end.channels[words[i + 1] as number]
    const publisher = channel?.publisher
    if (channel === undefined || publisher === undefined) return true
    if (
      publisher.accessVersion !== state.topology.version &&
      // The rights of external users do not change with the topology.
      (channel.connection.rights === undefined ||
        publisher.accessVersion < 0 ||
        state.topology.globalParameters.has(replacedParameter)) &&
      !this.mayPublish(channel, publisher)
    ) {
      channel.confirms.refuse(channel.confirms.push(0, 0))
      state.confirmed(channel)
      return true
    }
    const e = i + streamPublishEntryAt
    if (!state.log.hasRoom(words[e + 6] as number, 1)) return false
    const { stream } = publisher
    const isRefused = stream.refused || state.copyLimit.refusesAll(channel.connection.vhost)
    if (isRefused && !publisher.isRefused) {
      publisher.isRefused = true
      state.event(channel.outlet, { event: 'publisherEnded', channel: channel.id })
    }
    if (stream.deleted || publisher.isRefused) {
      channel.confirms.refuse(channel.confirms.push(0, 0))
    } else if (publisher.isCopy) this.copy(channel, publisher, words, i)
    else {
      const entries = words[i + 2] as number
      const messages = words[i + 3] as number
      if (state.streamCopies.holds(stream)) this.hold(channel, publisher, words, i)
      else channel.confirms.push(0, this.append(publisher, words, e, entries, messages), true)
      this.charge(channel, publisher, messages)
      const { counters } = state
      counters.onProtocol('stream', ProtocolColumn.published, messages)
      counters.onProtocol('stream', ProtocolColumn.toConfirm, messages)
      counters.onProtocol('stream', ProtocolColumn.routed, messages)
      counters.onProtocol('stream', ProtocolColumn.confirmed, messages)
    }
    state.confirmed(channel)
    return true
  }

  private copy(
    channel: ShardChannel,
    publisher: StreamPublisher,
    words: Int32Array,
    i: number,
  ): void {
    const { arena, streamCopies } = this.state
    const { stream } = publisher
    const e = i + streamPublishEntryAt
    const { place } = readCopyHead(arena.slab(words[e] as number), words[e + 1] as number)
    publisher.isRefused =
      streamCopies.isCopy(stream) !== (place !== undefined) ||
      !stream.acceptCopy(place?.offset, words, e, words[i + 2] as number, words[i + 3] as number)
    channel.placed(0, stream.lastPosition, publisher.isRefused, true)
  }

  private hold(
    channel: ShardChannel,
    publisher: StreamPublisher,
    words: Int32Array,
    i: number,
  ): void {
    const [entries, messages] = [words[i + 2] as number, words[i + 3] as number]
    const sequence = channel.placed(1, 0, false, true)
    this.state.streamCopies.holdWrite(publisher.stream, words, i + streamPublishEntryAt, 0, {
      reference: publisher.reference,
      append: (entry) => this.append(publisher, entry, 0, entries, messages),
      onAnswer: (isRefused) => channel.answered(sequence, isRefused),
    })
  }

  private charge(channel: ShardChannel, publisher: StreamPublisher, messages: number): void {
    const { state } = this
    const { version } = state.topology
    if (publisher.ratesVersion !== version) {
      publisher.rates = ratesOf(state, channel, [publisher.stream])
      publisher.ratesVersion = version
    }
    if (publisher.rates !== undefined) chargePublish(state, channel, publisher.rates, messages)
  }

  private count({ delivered, errors }: Op<'streamCounts'>): void {
    const { counters } = this.state
    counters.onProtocol('stream', ProtocolColumn.delivered, delivered)
    for (const [code, count] of errors)
      counters.onProtocol('stream', ProtocolColumn.errors + code, count)
  }

  /** Tells gateways how far they can read the streams that have advanced. */
  announce(): void {
    const { advancedStreams } = this.state
    if (advancedStreams.size === 0) return
    for (const stream of advancedStreams) {
      for (const follower of stream.followers.keys()) tell(follower as GatewayEnd, stream)
    }
    advancedStreams.clear()
  }

  /**
   * Ends the subscriptions and publishers of a connection that its user is no longer permitted to
   * have.
   */
  recheck(connection: ShardConnection): void {
    for (const subscription of this.subscriptionsOf(connection)) {
      const { end, stream, slot } = subscription
      if (this.find(connection, stream.name, 'read') === stream) continue
      this.drop(subscription)
      this.state.event(end, { event: 'consumerCancelled', consumer: slot })
    }
    for (const channel of connection.channels) {
      const { publisher } = channel
      if (publisher !== undefined) this.mayPublish(channel, publisher)
    }
  }

  /** The names of the streams that a connection has subscribed to. */
  readBy(connection: ShardConnection): string[] {
    return this.subscriptionsOf(connection).map(({ stream }) => stream.name)
  }

  private subscriptionsOf(connection: ShardConnection): Subscription[] {
    return [...(this.byConnection.get(connection) ?? [])]
  }

  /** Removes the publisher of a closed channel. */
  closePublisher(channel: ShardChannel): void {
    const stream = channel.publisher?.stream
    if (stream === undefined) return
    const channels = this.publishers.get(stream)
    channels?.delete(channel)
    if (channels?.size === 0) this.publishers.delete(stream)
    channel.publisher = undefined
    this.state.counters.onProtocol('stream', ProtocolColumn.publishers, -1)
  }

  /** The gateway leaves for the next leader, where its subscriptions keep their turns. */
  onMoving(end: GatewayEnd): void {
    for (const { group } of this.subscriptions.get(end)?.values() ?? []) group?.hold()
  }

  /** Removes the subscriptions of a closed connection. */
  dropConnection(connection: ShardConnection): void {
    for (const subscription of this.subscriptionsOf(connection)) this.drop(subscription)
  }

  /** Ends the subscriptions and publishers of a deleted stream, and tells their clients. */
  dropStream(stream: StreamQueue): void {
    for (const open of [...this.subscriptions.values()]) {
      for (const subscription of [...open.values()]) {
        if (subscription.stream !== stream) continue
        this.drop(subscription)
        const { end, slot } = subscription
        this.state.event(end, { event: 'consumerCancelled', consumer: slot })
      }
    }
    for (const channel of this.publishers.get(stream) ?? []) {
      this.state.event(channel.outlet, { event: 'publisherEnded', channel: channel.id })
    }
    this.publishers.delete(stream)
  }

  private declarePublisher(
    end: GatewayEnd,
    request: RequestId<'declarePublisher'>,
    op: Op<'declarePublisher'>,
  ): void {
    const { state } = this
    const channel = end.channels[op.channel]
    if (channel === undefined) return state.refuse(end, request, closed('channel'))
    const found = this.findToOpen(channel.connection, op, 'write')
    if ('code' in found) return state.refuse(end, request, found)
    if (state.topology.globalParameters.has(replacedParameter))
      return state.refuse(end, request, replacedRefusal)
    state.counters.onProtocol('stream', ProtocolColumn.publishers, 1)
    channel.publisher = {
      stream: found,
      reference: op.reference,
      isCopy: op.isCopy === true,
      accessVersion: this.state.topology.version,
      isRefused: false,
      rates: undefined,
      ratesVersion: -1,
    }
    const channels = this.publishers.get(found) ?? new Set()
    channels.add(channel)
    this.publishers.set(found, channels)
    state.reply(end, request, {})
  }

  private subscribe(
    end: GatewayEnd,
    request: RequestId<'streamSubscribe'>,
    op: Op<'streamSubscribe'>,
    takeover: Takeover,
  ): void {
    const { state } = this
    const connection = end.connections[op.connection]
    if (connection === undefined) return state.refuse(end, request, closed('connection'))
    const stream = this.findToOpen(connection, op, 'read')
    if ('code' in stream) return state.refuse(end, request, stream)
    if (op.resumed !== undefined && op.resumed.stream !== stream.id)
      return state.refuse(end, request, noQueue(op.stream, connection.vhost.name))
    const subscription = new Subscription(end, op, stream, connection, this.onTurn)
    const open = this.subscriptions.get(end) ?? new Map<number, Subscription>()
    open.set(op.subscription, subscription)
    this.subscriptions.set(end, open)
    this.byConnection.getOrInsertComputed(connection, () => new Set()).add(subscription)
    addToCount(stream.followers, end, 1)
    state.counters.onProtocol('stream', ProtocolColumn.subscriptions, 1)
    if (op.name !== '') addToCount(stream.subscribedNames, op.name, 1)
    const { id, end: streamEnd, log } = stream
    state.reply(end, request, { id, folder: log.folder, end: streamEnd })
    // The last leader may have committed more than it has told.
    if (op.resumed !== undefined) tell(end, stream)
    if (!op.singleActive) return
    const partition = partitionOf(connection, op.superStream, op.stream)
    const group = stream.group(op.name, partition)
    subscription.group = group
    if (op.resumed === undefined) return group.add(subscription)
    group.hold()
    group.add(subscription, op.resumed.since)
    if (op.resumed.isWaiting !== true) group.keepActive(subscription)
    else if (op.resumed.isStopping === true) group.keepStopping(subscription)
    takeover.whenOver(() => group.release())
  }

  /**
   * Whether the publisher may still write to its stream. If not, its client is told that it has
   * ended.
   */
  private mayPublish(channel: ShardChannel, publisher: StreamPublisher): boolean {
    const { connection } = channel
    const { vhost } = connection
    const { users, version, globalParameters } = this.state.topology
    const { name } = publisher.stream
    const refusal = checkAccess(users, connection, vhost.name, 'queue', name, 'write')
    if (refusal === undefined && !globalParameters.has(replacedParameter)) {
      publisher.accessVersion = version
      return true
    }
    publisher.accessVersion = -1
    this.state.event(channel.outlet, { event: 'publisherEnded', channel: channel.id })
    return false
  }

  private drop(subscription: Subscription | undefined): void {
    if (subscription === undefined) return
    const { connection, end, name, slot, stream, group } = subscription
    const ofConnection = this.byConnection.get(connection)
    ofConnection?.delete(subscription)
    if (ofConnection?.size === 0) this.byConnection.delete(connection)
    const open = this.subscriptions.get(end)
    open?.delete(slot)
    if (open?.size === 0) this.subscriptions.delete(end)
    addToCount(stream.followers, end, -1)
    this.state.counters.onProtocol('stream', ProtocolColumn.subscriptions, -1)
    addToCount(stream.subscribedNames, name, -1)
    group?.remove(subscription)
  }

  private readonly onTurn = ({ end, slot, stream }: Subscription, active: boolean): void => {
    if (!stream.deleted) this.state.event(end, { event: 'consumerActive', consumer: slot, active })
  }

  /** Answers a question about one stream, if the connection's user has `access` to it. */
  private answer<K extends StreamQuestion>(
    end: GatewayEnd,
    request: RequestId<K>,
    op: { readonly op: K; readonly connection: number; readonly stream: string },
    access: 'read' | 'either',
    replyOf: (stream: StreamQueue) => Replies[K],
  ): void {
    const connection = end.connections[op.connection]
    if (connection === undefined) return this.state.refuse(end, request, closed('connection'))
    const stream = this.find(connection, op.stream, access)
    if ('code' in stream) return this.state.refuse(end, request, stream)
    const reply = replyOf(stream)
    const send = (): void => this.state.reply(end, request, reply)
    // A publisher will go on behind its last id, so that answer counts as a confirm.
    if ('sequence' in reply && reply.sequence !== 0) this.state.commitWaits.add(send)
    else send()
  }

  private storeOffset(end: GatewayEnd, op: Op<'streamStoreOffset'>): void {
    const connection = end.connections[op.connection]
    if (connection === undefined) return
    const stream = this.find(connection, op.stream, 'read')
    if ('code' in stream) return
    stream.storeClientOffset(op.name, op.offset)
    if (op.name === '' || stream.subscribedNames.has(op.name)) return
    // Some client libraries tell the name of a consumer only when it stores an offset.
    for (const subscription of this.byConnection.get(connection) ?? []) {
      if (subscription.stream !== stream || subscription.name !== '') continue
      subscription.name = op.name
      return addToCount(stream.subscribedNames, op.name, 1)
    }
  }

  private describe(
    end: GatewayEnd,
    request: RequestId<'describeStreams'>,
    op: Op<'describeStreams'>,
  ): void {
    const connection = end.connections[op.connection]
    if (connection === undefined) return this.state.refuse(end, request, closed('connection'))
    const refused = op.streams.map((name) => this.refusalOf(connection, name))
    this.state.reply(end, request, { refused })
  }

  /** Why the connection's user can neither read nor write a stream. The protocol has no place for a text. */
  private refusalOf(connection: ShardConnection, name: string): Pick<Refusal, 'reason'> | null {
    const refused = this.checkReadOrWrite(connection, 'queue', name)
    if (refused !== undefined) return { reason: refused.reason }
    return connection.vhost.queues.get(name)?.type === 'stream' ? null : { reason: 'notFound' }
  }

  private checkReadOrWrite(
    connection: ShardConnection,
    kind: ResourceKind,
    name: string,
  ): Refusal | undefined {
    const { users } = this.state.topology
    const vhost = connection.vhost.name
    const unreadable = checkAccess(users, connection, vhost, kind, name, 'read')
    return unreadable && checkAccess(users, connection, vhost, kind, name, 'write')
  }

  /**
   * The stream with this name, or the reason to refuse access. Permission is checked first, so that
   * nobody can find out which names exist.
   */
  private find(
    connection: ShardConnection,
    name: string,
    access: 'read' | 'write' | 'either',
  ): StreamQueue | Refusal {
    const { vhost } = connection
    const { users } = this.state.topology
    const refused =
      access === 'either'
        ? this.checkReadOrWrite(connection, 'queue', name)
        : checkAccess(users, connection, vhost.name, 'queue', name, access)
    return refused ?? this.streamNamed(connection, name)
  }

  /** As `find`. What a backend has allowed under the last leader of a cluster is not checked again. */
  private findToOpen(
    connection: ShardConnection,
    op: Op<'declarePublisher' | 'streamSubscribe'>,
    access: 'read' | 'write',
  ): StreamQueue | Refusal {
    return op.resumed && connection.rights?.answers !== undefined
      ? this.streamNamed(connection, op.stream)
      : this.find(connection, op.stream, access)
  }

  private streamNamed({ vhost }: ShardConnection, name: string): StreamQueue | Refusal {
    const record = vhost.queues.get(name)
    const queue = record === undefined ? undefined : this.state.queues.get(record.id)
    return queue instanceof StreamQueue ? queue : noQueue(name, vhost.name)
  }

  private route(end: GatewayEnd, request: RequestId<'superStream'>, op: Op<'superStream'>): void {
    const connection = end.connections[op.connection]
    if (connection === undefined) return this.state.refuse(end, request, closed('connection'))
    const { state } = this
    const { vhost } = connection
    const exchange = vhost.exchanges.get(op.name)
    // Only publishers ask for the partitions of a key.
    const check = (kind: ResourceKind, name: string): Refusal | undefined =>
      op.routingKey === undefined
        ? this.checkReadOrWrite(connection, kind, name)
        : checkAccess(state.topology.users, connection, vhost.name, kind, name, 'write')
    const refused = check('exchange', op.name)
    if (refused !== undefined) return state.refuse(end, request, refused)
    if (exchange === undefined) {
      return state.refuse(end, request, noExchange(op.name, vhost.name))
    }
    if (op.wanted !== undefined && isUnfinished(exchange, op.wanted)) {
      const text = `${resourceText('exchange', op.name, vhost.name)} lacks partitions`
      return state.refuse(end, request, channelRefusal('precondition', 'PRECONDITION_FAILED', text))
    }
    const streams = partitionsOf(exchange, op.routingKey).map(({ name }) => name)
    if (streams.every((name) => check('queue', name) === undefined))
      return state.reply(end, request, { streams })
    // The text does not name the partition, which the user is not to know of.
    const text = `access to a partition of ${resourceText('exchange', op.name, vhost.name)} refused for user '${connection.user}'`
    state.refuse(end, request, channelRefusal('access', 'ACCESS_REFUSED', text))
  }

  // HOT: once per batch of a stream client
  /**
   * Publishes those messages of a batch that were not published before. Returns the log position
   * that the confirm has to wait for.
   */
  private append(
    { stream, reference }: StreamPublisher,
    words: Int32Array,
    e: number,
    entries: number,
    allMessages: number,
  ): number {
    if (reference === '') return stream.acceptBatch(words, e, 0, entries, allMessages)
    const bytes = this.state.arena.slab(words[e] as number)
    const view = viewOf(bytes)
    const headAt = words[e + 1] as number
    const idsAt = headAt + 4
    const last = stream.sequences.get(reference) ?? -1
    let known = 0
    while (known < entries && readId(view, idsAt + 8 * known) <= last) known++
    // The batch is confirmed when the messages that were published before are safe.
    if (known === entries) return stream.lastPosition
    let skipped = 0
    let messages = allMessages
    let at = headAt + (words[e + 4] as number)
    for (let k = 0; k < known; k++) {
      const head = view.getUint32(at)
      const isBatch = head >= 0x80000000
      const size = isBatch ? 11 + view.getUint32(at + 7) : 4 + head
      messages -= isBatch ? view.getUint16(at + 1) : 1
      skipped += size
      at += size
    }
    const sequence = readId(view, idsAt + 8 * (entries - 1))
    return stream.acceptBatchOf(reference, sequence, words, e, skipped, entries - known, messages)
  }
}

function addToCount<K>(counts: Map<K, number>, key: K, change: number): void {
  const count = (counts.get(key) ?? 0) + change
  if (count > 0) counts.set(key, count)
  else counts.delete(key)
}

function tell(
  end: GatewayEnd,
  { id, end: { next, lastChunk, base, position } }: StreamQueue,
): void {
  if (end.lost) return
  const fields = [id]
  for (const value of [next, lastChunk, base, position]) {
    fields.push(lowWord(value), highWord(value))
  }
  end.lane.short(Record.streamAdvanced, ...fields)
}

/** The index of a stream among the partitions of a super stream; -1 if it is none of them. */
function partitionOf({ vhost }: ShardConnection, superStream: string, stream: string): number {
  const exchange = superStream === '' ? undefined : vhost.exchanges.get(superStream)
  if (exchange === undefined) return -1
  return partitionsOf(exchange, undefined).findIndex(({ name }) => name === stream)
}

/**
 * The partitions of a super stream, in their order. If `key` is given, only those bound by this
 * routing key.
 */
export function partitionsOf(exchange: ExchangeRecord, key: string | undefined): QueueRecord[] {
  const found: { readonly queue: QueueRecord; readonly order: number }[] = []
  for (const { destination, routingKey, arguments: args } of exchange.outbound.values()) {
    if (destination.kind !== 'queue' || destination.type !== 'stream') continue
    if (key !== undefined && routingKey !== key) continue
    const order = Number(integerOf(fieldOf(args, 'x-stream-partition-order')) ?? 0)
    found.push({ queue: destination, order })
  }
  return found.sort((a, b) => a.order - b.order).map(({ queue }) => queue)
}

const streamOps: { readonly [K in StreamOp['op']]: true } = {
  declarePublisher: true,
  publisherSequence: true,
  streamSubscribe: true,
  streamUnsubscribe: true,
  streamStopped: true,
  streamCounts: true,
  streamStoreOffset: true,
  streamQueryOffset: true,
  streamTracking: true,
  streamStats: true,
  describeStreams: true,
  superStream: true,
}

export function isStreamOp(op: ControlOp): op is StreamOp {
  return Object.hasOwn(streamOps, op.op)
}
