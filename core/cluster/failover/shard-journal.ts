// Follows all that a gateway and one shard of the leader say to each other, so that it can bring the shard of
// the next leader to the same point: it opens again what was open, and repeats what was not answered.

import { repeatAt } from '../../../shared/bus/bridge-wire.ts'
import type { ControlOp, OpOf, ShardEvent } from '../../../shared/bus/control.ts'
import { pack, unpack } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { StreamReadOp } from '../../../shared/bus/stream-op.ts'
import {
  deliverEntryAt,
  deliverWords,
  EntryFlag,
  LinkFlag,
  Record,
} from '../../../shared/bus/wire.ts'
import { unpooledCopy } from '../../../shared/bytes/buffer-pool.ts'
import { joinWords } from '../../../shared/bytes/words.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { connectionRefusal, explanationOf } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { AbsenceParts } from './absent-shard.ts'
import { AbsentShard } from './absent-shard.ts'
import type { ItemWriter } from './bridge-items.ts'
import { addToWord, recordOf, wordOf } from './bridge-items.ts'
import type { OpenChannel, OpenConnection, OpenConsumer } from './open-sessions.ts'
import { isChange, OpenSessions, usesShard } from './open-sessions.ts'
import { changesRows, Receipts } from './receipts.ts'
import { RowAuthors } from './row-authors.ts'
import type { StreamJournalParts } from './stream-journal.ts'
import { leadsToFiles, StreamJournal } from './stream-journal.ts'
import type { DeliveryOwner } from './unsettled-deliveries.ts'
import { nobody } from './unsettled-deliveries.ts'

export type Declaration = Extract<ControlOp, { op: 'queueDeclare' }>

export interface JournalParts
  extends AbsenceParts,
    Pick<StreamJournalParts, 'replica' | 'localPath'> {
  readonly toLeader: ItemWriter
  readonly toGateway: ItemWriter
  readonly isServing: () => boolean
  readonly onLastConsumerEnded: (connection: number, queue: string) => void
  /** Adds what the registry needs to put a new queue on this node. */
  readonly withLocalPlace: (op: Declaration, vhost: string) => Declaration
}

/** The journal numbers its own requests from here on, far above those of a gateway. */
const firstOwnRequest = 2 ** 30

export class ShardJournal {
  readonly open: OpenSessions
  /** The leader has stored all that it was sent, and is sent nothing more. */
  isStored = false
  private readonly shard: number
  private readonly parts: JournalParts
  private readonly streams: StreamJournal
  private readonly absent: AbsentShard
  private readonly receipts: Receipts = new Receipts()
  private readonly authors: RowAuthors
  /** Requests of the gateway that have no answer yet, oldest first. */
  private readonly requests: Map<number, ControlOp> = new Map()
  /** The same for those of the journal, with the connection that cannot go on if one is refused. */
  private readonly ownRequests: Map<number, number> = new Map()
  /** Those of the journal that have to be answered before the next step. */
  private readonly awaited: Set<number> = new Set()
  /** What is to be done with the answers to some of them. */
  private readonly answerTakers: Map<number, (reply: object) => void> = new Map()
  /** The connections that wait for their client ids. */
  private readonly clientIdRequests: Set<number> = new Set()
  /** Until their numbers are used again. The queues that such a connection would delete may be in use by its successor. */
  private readonly cutOffConnections: Set<number> = new Set()
  private nextRequest = firstOwnRequest

  constructor(shard: number, parts: JournalParts) {
    this.shard = shard
    this.parts = parts
    this.open = new OpenSessions(parts.onLastConsumerEnded)
    this.authors = new RowAuthors(this.open.connections)
    this.streams = new StreamJournal({
      ...parts,
      open: this.open,
      tellGateway: (event) => this.tellGateway(event),
      askLeader: (request, question) =>
        parts.toLeader.meta({ meta: 'askBatch', shard, request, question }),
      ask: (connection, op) => this.ask(connection, op),
    })
    this.absent = new AbsentShard(shard, {
      ...parts,
      open: this.open,
      tellGateway: (event) => this.tellGateway(event),
      reply: (request, payload) => this.onShardReply(request, payload),
      say: (type, record) => this.onShardRecord(type, record),
    })
  }

  /** Whether the last step with a new leader waits for answers. */
  get isWaiting(): boolean {
    return this.awaited.size > 0
  }

  /** Whether a leader that hands over has nothing more to wait for. */
  isSettled(): boolean {
    for (const { unconfirmed } of this.open.channels.values())
      if (unconfirmed.length > 0) return false
    for (const { isAsked } of this.open.connections.values()) if (isAsked) return false
    // A client id is freed by a close, which is held during a hand-over. Asking for it again does no harm.
    return this.requests.size === this.clientIdRequests.size && this.answerTakers.size === 0
  }

  /** MQTT sessions need to know that a leader which stops has stored their acknowledgements, which have no answer. */
  setServing(isServing: boolean): void {
    this.isStored = false
    const connections = [...this.open.connections.values()]
    if (isServing || connections.every(({ op }) => op.clientId === undefined)) return
    const request = this.ask(undefined, { op: 'sync', channel: -1 }, () => {
      this.isStored = request === this.nextRequest && !this.parts.isServing()
    })
  }

  // HOT: once per publish and acknowledgement
  onGatewayRecord(type: number, record: Buffer): void {
    const slot = wordOf(record, 1)
    // It has a time of this machine's monotonic clock, which means nothing on another.
    if (type === Record.arrived) return
    if (type === Record.publish) {
      const channel = this.useChannel(slot)
      if (channel === undefined || channel.hasFailed) return
      if (channel.detour !== undefined || this.absent.isOn)
        return this.absent.publish(channel, record)
      const flags = wordOf(record, 2)
      if ((flags & EntryFlag.transactional) !== 0) channel.uncommitted.push(unpooledCopy(record))
      else if ((flags & EntryFlag.confirm) !== 0) channel.unconfirmed.push(record)
    } else if (type === Record.streamPublish) {
      const channel = this.useChannel(slot)
      if (channel === undefined) return
      if (this.absent.isOn) return this.absent.publish(channel, record)
      channel.unconfirmed.push(record)
    } else if (type === Record.settle) {
      const channel = this.open.channels.get(slot)
      channel?.deliveries.settle(wordOf(record, 2), wordOf(record, 4) === 1)
      // The id of a delivery that was not kept becomes one that this leader does not know, so it is ignored.
      addToWord(record, 2, -(channel?.deliveryBase ?? 0))
    } else if (type === Record.grant) addTokens(this.useChannel(slot), wordOf(record, 2))
    else if (type === Record.linkCredit) {
      const consumer = this.open.consumers.get(slot)
      if (consumer === undefined) return
      consumer.credit = {
        count: wordOf(record, 2),
        credit: wordOf(record, 3),
        flags: wordOf(record, 4),
      }
      return this.sendCredit(consumer)
    }
    this.parts.toLeader.record(this.shard, record)
  }

  private useChannel(slot: number): OpenChannel | undefined {
    const channel = this.open.channels.get(slot)
    this.openIfDeferred(channel?.connection)
    return channel
  }

  onGatewayRequest(request: number, payload: Uint8Array): void {
    const given = unpack<ControlOp | StreamReadOp>(payload)
    if (given.op === 'streamRead') return this.streams.read(request, given)
    if (this.absent.passesOn(request, given)) return
    // A detour may have opened it already.
    if (given.op === 'openChannel' && request === 0 && this.open.channels.has(given.channel)) return
    const op = this.resumable(given)
    this.openIfDeferred(this.open.connectionOf(op))
    this.open.onSent(op)
    if (op.op === 'takeClientId') this.clientIdRequests.add(op.connection)
    if (request === 0) this.open.apply(op, {})
    else this.requests.set(request, op)
    if (op.op === 'openConnection') this.cutOffConnections.delete(op.connection)
    if ('connection' in op && this.cutOffConnections.has(op.connection) && isChange(op))
      return this.giveUp(request, op)
    if (request !== 0 && this.absent.isOn) return this.absent.answer(request, op)
    const sent = this.withLocalPlace(this.withLeadersIds(op))
    this.send(request, sent, sent === given ? payload : undefined)
  }

  /** See Detour. */
  adopt(op: OpOf<'openChannel'>, confirmed: number): void {
    this.onGatewayRequest(0, pack(op))
    const channel = this.useChannel(op.channel)
    if (channel === undefined) return
    channel.detour = undefined
    channel.confirmedBase = (channel.confirmedBase + confirmed - channel.confirmed) | 0
    channel.confirmed = confirmed
  }

  /** The group has become absent, so nothing may wait for the shard any longer. */
  beginAbsence(): void {
    this.closeIncomplete(false)
    this.endPauses()
    this.absent.begin()
    for (const [request, op] of this.requests) {
      if (this.absent.passesOn(request, op)) this.requests.delete(request)
      else this.absent.answer(request, op)
    }
  }

  /** Adds what makes the shard provide for a takeover. */
  private resumable(op: ControlOp): ControlOp {
    if (op.op === 'keyValueWrite') return this.receipts.addTo(this.authors.toSend(op))
    if (op.op === 'keyValueTake') return this.receipts.addTo(op)
    return op.op === 'consume' || op.op === 'openConnection' ? { ...op, resumable: true } : op
  }

  // HOT: once per delivery and confirm
  onShardRecord(type: number, record: Buffer): void {
    const { channels, consumers } = this.open
    const slot = wordOf(record, 1)
    if (type === Record.deliver) {
      const consumer = consumers.get(slot)
      if (consumer !== undefined) countDelivery(consumer, record)
      else if (!this.open.subscriptions.has(slot)) {
        if (wordOf(record, deliverEntryAt + repeatAt) <= 0) return
        // The gateway has to keep the entry for later deliveries. No consumer has the number 0.
        addToWord(record, 1, -slot)
      }
    } else if (type === Record.confirm) {
      const channel = channels.get(slot)
      if (channel === undefined) return
      channel.confirmed =
        (channel.confirmed + channel.unconfirmed.splice(0, wordOf(record, 2)).length) | 0
    } else if (type === Record.got) {
      const op = this.requests.get(slot)
      this.requests.delete(slot)
      const channel = op?.op === 'get' ? channels.get(op.channel) : undefined
      // An answer without a message has no exchange and routing key.
      if (channel !== undefined && wordOf(record, deliverEntryAt + 2) > 0)
        numberDelivery(channel, record, nobody, 0)
    } else if (type === Record.returned)
      addToWord(record, 3, channels.get(slot)?.confirmedBase ?? 0)
    else if (type === Record.unused) addTokens(channels.get(slot), -wordOf(record, 2))
    else if (type === Record.linkState) {
      const consumer = consumers.get(slot)
      if (consumer === undefined) return
      consumer.count = addToWord(record, 2, consumer.countBase)
      const isAnswer = (wordOf(record, 5) & (LinkFlag.active | LinkFlag.inactive)) === 0
      if (consumer.credit !== undefined && isAnswer) consumer.credit.flags = 0
    } else if (type === Record.streamAdvanced) {
      // The record is a part of a large chunk, which must not be kept for its sake.
      const copy = Buffer.from(record)
      return this.parts.replica.hold(() => this.parts.toGateway.record(this.shard, copy))
    }
    this.parts.toGateway.record(this.shard, record)
  }

  onShardReply(request: number, payload: Uint8Array): void {
    const reply = unpack<{ readonly error?: Refusal; readonly taken?: boolean }>(payload)
    const { error } = reply
    if (request > firstOwnRequest) {
      const connection = this.ownRequests.get(request)
      this.ownRequests.delete(request)
      this.awaited.delete(request)
      this.answerTakers.get(request)?.(reply)
      this.answerTakers.delete(request)
      if (connection === undefined) return
      if (error !== undefined) this.parts.close(connection, explanationOf(error))
      else if (reply.taken === false) this.parts.close(connection, 'the session is taken over')
      return
    }
    const op = this.requests.get(request)
    this.requests.delete(request)
    this.receipts.onAnswer(op, reply)
    if (op?.op === 'takeClientId') this.clientIdRequests.delete(op.connection)
    if (op !== undefined && error === undefined) this.open.apply(op, reply)
    else if (op?.op === 'consume') this.open.removeConsumer(op.consumer)
    const answer = (bytes: Uint8Array): void =>
      this.parts.toGateway.control(this.shard, Record.reply, request, bytes)
    const down = this.absent.refusalFor(error)
    if (down !== undefined) answer(pack({ error: down }))
    else if (op === undefined || error !== undefined || !leadsToFiles(op)) answer(payload)
    else this.streams.holdReply(op, unpack(payload), (local) => answer(pack(local)))
  }

  onBatch(request: number, reply: Uint8Array): void {
    this.streams.onRead(request)
    this.parts.toGateway.control(this.shard, Record.reply, request, reply)
  }

  onShardEvent(payload: Buffer): void {
    let event = unpack<ShardEvent>(payload)
    if (this.streams.takesEvent(event)) return
    this.absent.notePlace(event)
    if (event.event === 'exclusiveQueueDeleted')
      return void this.open.connections.get(event.connection)?.exclusiveQueues.delete(event.queue)
    const channel = 'channel' in event ? this.open.channels.get(event.channel) : undefined
    const connection = 'connection' in event && this.open.connections.get(event.connection)
    if (event.event === 'consumerCancelled') this.open.removeConsumer(event.consumer, true)
    else if (event.event === 'channelError' && channel !== undefined) channel.hasFailed = true
    else if (event.event === 'deliveriesReleased' && channel !== undefined) {
      const deliveries = event.deliveries.map((id) => (id + channel.deliveryBase) | 0)
      for (const id of deliveries) channel.deliveries.settle(id)
      event = { ...event, deliveries }
    } else if ('sequence' in event && event.sequence !== -1) {
      event = { ...event, sequence: (event.sequence + (channel?.confirmedBase ?? 0)) >>> 0 }
    } else if (event.event === 'permissionsAsked' && connection) connection.isAsked = true
    else if (event.event === 'connectionPaused' && connection) connection.isPaused = event.isPaused
    this.tellGateway(event)
  }

  tellGateway(event: ShardEvent): void {
    this.parts.toGateway.control(this.shard, Record.control, 0, pack(event))
  }

  /** Forgets a connection that cannot go on. */
  cutOff(connection: number): void {
    this.cutOffConnections.add(connection)
    this.authors.onCutOff(connection)
    this.open.removeConnection(connection)
  }

  forgetOwnRequests(): void {
    this.ownRequests.clear()
    this.awaited.clear()
    this.answerTakers.clear()
  }

  /** The first step with a new leader: connections are closed of which it is not known what the old one has done. */
  closeIncomplete(areClientIdsInDoubt: boolean): void {
    for (const [slot, connection] of this.open.connections) {
      const reason = whyIncomplete(connection)
      if (reason !== undefined) this.parts.close(slot, reason)
      else if (areClientIdsInDoubt && connection.clientId !== undefined)
        this.parts.close(
          slot,
          'the one before has served without this node, so the session may be taken over',
        )
    }
    for (const [request, op] of this.requests) if (isChange(op)) this.giveUp(request, op)
  }

  /** The client has to find out for itself what has become of the request. */
  private giveUp(request: number, op: ControlOp): void {
    const reason = 'the last request may have been carried out or not'
    const connection = this.open.connectionOf(op)
    if (connection !== undefined) this.parts.close(connection.op.connection, reason)
    this.onShardReply(
      request,
      pack({ error: connectionRefusal('ended', 'CONNECTION_FORCED', reason) }),
    )
  }

  /** Forgets the deliveries that no leader would leave with their consumers. Returns the connections that had any. */
  forgetUnkept(): number[] {
    return [...this.open.channels.values()]
      .filter(
        (channel) =>
          !channel.deliveries.isEmpty && channel.deliveries.forgetOthers(ownersIn(channel)),
      )
      .map(({ op }) => op.connection)
  }

  /** The new leader will deliver again whatever the connection has not settled. */
  forgetDeliveries(connection: number): void {
    for (const { deliveries } of this.open.connections.get(connection)?.channels ?? [])
      deliveries.forgetAll()
  }

  /** The second step. The registry checks each connection again, and each shard the client ids that it has given. */
  restoreConnections(): void {
    this.endPauses()
    for (const [slot, connection] of this.open.connections) {
      const { op, exclusiveQueues, clientId } = connection
      connection.isDeferred = this.shard !== registryShard && clientId === undefined
      if (this.shard === registryShard) {
        // The registry knows the connection only once it has answered, which waits for declarations under way.
        const open = { ...op, ignoresLimits: true, exclusiveQueues: [...exclusiveQueues.keys()] }
        this.awaited.add(this.ask(slot, open, () => this.takeBack(slot, clientId)))
      } else if (clientId !== undefined) {
        this.send(0, op)
        this.takeBack(slot, clientId)
      }
    }
  }

  private endPauses(): void {
    for (const [slot, connection] of this.open.connections) {
      if (connection.isPaused)
        this.tellGateway({ event: 'connectionPaused', connection: slot, isPaused: false })
      connection.isPaused = false
    }
  }

  private takeBack(connection: number, clientId: string | undefined): void {
    if (clientId === undefined) return
    const op = {
      op: 'takeClientId',
      connection,
      name: clientId,
      ifFree: true,
      resumed: true,
    } as const
    this.awaited.add(this.ask(connection, op))
  }

  /** The third step. It ends when all gateways have got so far (core/shard/requests/takeover.ts). */
  restoreConsumers(isNew: boolean): void {
    const { channels, consumers, subscriptions } = this.open
    this.restoreChannelsInUse()
    for (const consumer of consumers.values()) {
      const { op, channel, reply, nextOffset } = consumer
      consumer.countBase = consumer.count
      if (reply === undefined) continue
      const streamFrom =
        nextOffset === undefined ? reply.streamFrom : { kind: 'offset' as const, value: nextOffset }
      this.ask(channel.op.connection, {
        ...op,
        resumed: { ...reply, ...(streamFrom && { streamFrom }) },
      })
      // Messages may come as soon as the takeover ends. A drain has to wait for those that are repeated.
      this.sendCredit(consumer, 0)
    }
    for (const channel of channels.values()) this.keepDeliveries(channel)
    for (const { op, bindings } of subscriptions.values()) {
      this.send(0, op)
      for (const binding of bindings.values()) this.ask(undefined, binding)
    }
    if (this.open.watchesClients) this.send(0, { op: 'watchClients', isWatching: true })
    this.streams.restore()
    this.repeatRowChanges()
    this.awaited.add(this.ask(undefined, { op: 'restored', isNew }))
  }

  /** An MQTT client that has moved to another node must find what this one has written about its session. */
  private repeatRowChanges(): void {
    for (const [request, op] of this.requests) {
      if (op.op === 'keyValueWrite') this.send(request, this.authors.toRepeat(op))
      else if (op.op === 'keyValueTake') this.send(request, op)
    }
  }

  /**
   * Most connections use one or two shards. The others hear of them with their next request or message, or else a
   * takeover would grow with the product of connections and shards.
   */
  private restoreChannelsInUse(): void {
    for (const connection of this.open.connections.values()) {
      if (!connection.isDeferred) this.restoreChannels(connection)
      else if (usesShard(connection)) this.openIfDeferred(connection)
    }
    for (const op of this.requests.values()) this.openIfDeferred(this.open.connectionOf(op))
  }

  private openIfDeferred(connection: OpenConnection | undefined): void {
    if (connection?.isDeferred !== true) return
    connection.isDeferred = false
    this.send(0, connection.op)
    this.restoreChannels(connection)
  }

  private restoreChannels({ channels }: OpenConnection): void {
    for (const channel of channels) this.restoreChannel(channel)
  }

  private restoreChannel(channel: OpenChannel): void {
    const { op, limit, publisher, tokens } = channel
    channel.deliveryBase = channel.deliveries.settledUpTo
    channel.confirmedBase = channel.confirmed
    channel.tokens = 0
    this.send(0, op)
    if (publisher !== undefined) this.ask(op.connection, { ...publisher, resumed: true })
    if (limit > 0) this.send(0, { op: 'globalPrefetch', channel: op.channel, limit })
    if (tokens > 0)
      this.parts.toGateway.record(this.shard, recordOf(Record.unused, [op.channel, tokens]))
  }

  private keepDeliveries(channel: OpenChannel): void {
    const { op, deliveries, deliveryBase } = channel
    if (deliveries.isEmpty) return
    const lastId = (deliveries.lastId - deliveryBase) | 0
    const claims = deliveries.claims(ownersIn(channel))
    this.ask(
      op.connection,
      { op: 'keepDeliveries', channel: op.channel, lastId, claims },
      (reply) => {
        for (const id of (reply as Replies['keepDeliveries']).lost)
          deliveries.settle((id + deliveryBase) | 0)
      },
    )
  }

  /** The last step. A channel sends nothing while it waits for an answer, so its requests come last. */
  repeatUnanswered(): void {
    const { channels, consumers } = this.open
    this.streams.stopDisplaced()
    this.streams.repeatReads()
    for (const { unconfirmed, uncommitted, hasFailed } of channels.values()) {
      if (hasFailed) continue
      for (const record of [...unconfirmed, ...uncommitted])
        this.parts.toLeader.record(this.shard, record)
    }
    for (const [request, op] of this.requests)
      if (!changesRows(op)) this.send(request, this.withLeadersIds(op))
    for (const consumer of consumers.values()) this.sendCredit(consumer)
  }

  /** As in the record `settle`, the id of a delivery that was not kept becomes one that means nothing. */
  private withLeadersIds(op: ControlOp): ControlOp {
    if (op.op !== 'modify' && op.op !== 'transfer' && op.op !== 'sync') return op
    const base = this.open.channels.get(op.channel)?.deliveryBase ?? 0
    if (op.op === 'sync')
      return op.leaving ? { ...op, leaving: op.leaving.map((id) => (id - base) | 0) } : op
    if (op.op === 'modify') return { ...op, delivery: (op.delivery - base) | 0 }
    return { ...op, deliveryId: (op.deliveryId - base) | 0 }
  }

  private withLocalPlace(op: ControlOp): ControlOp {
    if (op.op !== 'queueDeclare' || op.passive) return op
    return this.parts.withLocalPlace(op, this.open.connectionOf(op)?.op.vhost ?? '')
  }

  private sendCredit({ op, credit, countBase }: OpenConsumer, flags?: number): void {
    if (credit === undefined) return
    const fields = [op.consumer, credit.count - countBase, credit.credit, flags ?? credit.flags]
    this.parts.toLeader.record(this.shard, recordOf(Record.linkCredit, fields))
  }

  /** Sends a request of the journal, and returns its number. */
  private ask(
    connection: number | undefined,
    op: ControlOp,
    onAnswer?: (reply: object) => void,
  ): number {
    const request = ++this.nextRequest
    if (onAnswer !== undefined) this.answerTakers.set(request, onAnswer)
    if (connection !== undefined) this.ownRequests.set(request, connection)
    this.send(request, op)
    return request
  }

  private send(request: number, op: ControlOp, payload: Uint8Array = pack(op)): void {
    this.parts.toLeader.control(this.shard, Record.control, request, payload)
  }
}

function whyIncomplete({ isAsked, channels }: OpenConnection): string | undefined {
  if (isAsked) return 'a check of permissions was under way'
  const isOnce = (record: Buffer): boolean => (wordOf(record, 2) & EntryFlag.once) !== 0
  for (const { unconfirmed, publisher } of channels)
    if (publisher === undefined && unconfirmed.some(isOnce))
      return 'messages of QoS 2 were under way'
  return undefined
}

// HOT: once per delivery
function countDelivery(consumer: OpenConsumer, record: Buffer): void {
  const { channel, op, reply } = consumer
  consumer.count = (consumer.count + 1) | 0
  // Only the deliveries that can be kept, and those of streams, have a position.
  const hasPosition = wordOf(record, 0) >>> 8 > deliverWords
  const position = hasPosition
    ? joinWords(wordOf(record, deliverWords), wordOf(record, deliverWords + 1))
    : 0
  numberDelivery(channel, record, hasPosition ? consumer.serial : nobody, position)
  if (!op.noAck) addTokens(channel, -1)
  if (reply?.hasOffsets === true) consumer.nextOffset = position + 1
}

/** The consumers that can keep their deliveries. */
function ownersIn({ consumers }: OpenChannel): DeliveryOwner[] {
  return [...consumers].flatMap(({ op, serial, reply }) =>
    reply?.queueId === undefined ? [] : { serial, slot: op.consumer, queue: reply.queueId },
  )
}

function addTokens(channel: OpenChannel | undefined, count: number): void {
  if (channel !== undefined) channel.tokens = Math.max(0, channel.tokens + count)
}

/** Makes the delivery ids of a channel go on from those of the leaders before. */
function numberDelivery(
  channel: OpenChannel,
  record: Buffer,
  holder: number,
  position: number,
): void {
  if ((wordOf(record, 3) & EntryFlag.settled) !== 0) return
  channel.deliveries.add(addToWord(record, 2, channel.deliveryBase), holder, position)
}
