// Follows all that a gateway and one shard of the leader say to each other, so that it can bring the shard of
// the next leader to the same point: it opens again what was open, and repeats what was not answered.

import type { ControlOp, ShardEvent } from '../../shared/bus/control.ts'
import { pack, unpack } from '../../shared/bus/control.ts'
import { deliverEntryAt, EntryFlag, Record } from '../../shared/bus/wire.ts'
import type { Refusal } from '../../shared/errors.ts'
import { connectionRefusal, explanationOf } from '../../shared/errors.ts'
import { registryShard } from '../../shared/placement.ts'
import type { ItemWriter } from './bridge-items.ts'
import { addToWord, recordOf, wordOf } from './bridge-items.ts'
import type { OpenChannel, OpenConsumer } from './open-sessions.ts'
import { isChange, OpenSessions, transactionLoss } from './open-sessions.ts'

export interface JournalParts {
  readonly toLeader: ItemWriter
  readonly toGateway: ItemWriter
  /** The connection cannot go on with the new leader. */
  readonly close: (connection: number, reason: string) => void
}

/** The journal numbers its own requests from here on, far above those of a gateway. */
const firstOwnRequest = 2 ** 30

export class ShardJournal {
  readonly open: OpenSessions = new OpenSessions()
  private readonly shard: number
  private readonly parts: JournalParts
  /** Requests of the gateway that have no answer yet, oldest first. */
  private readonly requests: Map<number, ControlOp> = new Map()
  /** The same for those of the journal, with the connection that each is for. */
  private readonly ownRequests: Map<number, number> = new Map()
  private nextRequest = firstOwnRequest

  constructor(shard: number, parts: JournalParts) {
    this.shard = shard
    this.parts = parts
  }

  get isRestoring(): boolean {
    return this.ownRequests.size > 0
  }

  /** Whether nothing would have to be repeated to the next leader. */
  isSettled(): boolean {
    for (const { unconfirmed } of this.open.channels.values())
      if (unconfirmed.length > 0) return false
    return this.requests.size === 0
  }

  // HOT: once per publish and acknowledgement
  onGatewayRecord(type: number, record: Buffer): void {
    const slot = wordOf(record, 1)
    // It has a time of this machine's monotonic clock, which means nothing on another.
    if (type === Record.arrived) return
    if (type === Record.publish) {
      const channel = this.open.channels.get(slot)
      if (channel === undefined || channel.hasFailed) return
      const flags = wordOf(record, 2)
      if ((flags & EntryFlag.transactional) !== 0) channel.connection.loss = transactionLoss
      else if ((flags & EntryFlag.confirm) !== 0) channel.unconfirmed.push(record)
    } else if (type === Record.settle) {
      // The id of a delivery from an earlier leader ends up below the first one of this leader, which ignores it.
      addToWord(record, 2, -(this.open.channels.get(slot)?.deliveryBase ?? 0))
    } else if (type === Record.linkCredit) {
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

  onGatewayRequest(request: number, payload: Buffer): void {
    const op = unpack<ControlOp>(payload)
    if (op.op === 'modify') {
      const base = this.open.channels.get(op.channel)?.deliveryBase ?? 0
      return this.send(request, { ...op, delivery: (op.delivery - base) | 0 })
    }
    if (op.op === 'consume') this.open.addConsumer(op)
    if (request === 0 || op.op === 'txCommit') this.open.apply(op)
    if (request !== 0) this.requests.set(request, op)
    this.parts.toLeader.control(this.shard, Record.control, request, payload)
  }

  // HOT: once per delivery and confirm
  onShardRecord(type: number, record: Buffer): void {
    const { channels, consumers } = this.open
    const slot = wordOf(record, 1)
    if (type === Record.deliver) {
      const consumer = consumers.get(slot)
      if (consumer === undefined) return
      consumer.count = (consumer.count + 1) | 0
      numberDelivery(consumer.channel, record)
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
        numberDelivery(channel, record)
    } else if (type === Record.returned)
      addToWord(record, 3, channels.get(slot)?.confirmedBase ?? 0)
    else if (type === Record.linkState) {
      const consumer = consumers.get(slot)
      if (consumer === undefined) return
      consumer.count = addToWord(record, 2, consumer.countBase)
      if (consumer.credit !== undefined) consumer.credit.flags = 0
    }
    this.parts.toGateway.record(this.shard, record)
  }

  onShardReply(request: number, payload: Uint8Array): void {
    const { error } = unpack<{ readonly error?: Refusal }>(payload)
    const connection = this.ownRequests.get(request)
    if (connection !== undefined) {
      this.ownRequests.delete(request)
      if (error !== undefined) this.parts.close(connection, explanationOf(error))
      return
    }
    const op = this.requests.get(request)
    this.requests.delete(request)
    if (op !== undefined && error === undefined) this.open.apply(op)
    else if (op?.op === 'consume') this.open.removeConsumer(op.consumer)
    this.parts.toGateway.control(this.shard, Record.reply, request, payload)
  }

  onShardEvent(payload: Buffer): void {
    let event = unpack<ShardEvent>(payload)
    const channel = 'channel' in event ? this.open.channels.get(event.channel) : undefined
    const connection = 'connection' in event && this.open.connections.get(event.connection)
    if (event.event === 'consumerCancelled') this.open.removeConsumer(event.consumer)
    else if (event.event === 'channelError' && channel !== undefined) channel.hasFailed = true
    else if (event.event === 'publishRefused' && event.sequence !== -1) {
      event = { ...event, sequence: (event.sequence + (channel?.confirmedBase ?? 0)) | 0 }
    } else if (event.event === 'permissionsAsked' && connection) connection.isAsked = true
    else if (event.event === 'connectionPaused' && connection) connection.isPaused = event.isPaused
    this.tellGateway(event)
  }

  tellGateway(event: ShardEvent): void {
    this.parts.toGateway.control(this.shard, Record.control, 0, pack(event))
  }

  /** The first step with a new leader: connections are closed that have lost something with the old one. */
  closeIncomplete(): void {
    this.ownRequests.clear()
    for (const [slot, { loss, isAsked }] of this.open.connections) {
      const lost = isAsked ? 'checks of permissions' : loss
      if (lost !== undefined) this.parts.close(slot, `${lost} do not survive that`)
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

  /** The second step. The registry checks each connection again, and has to answer before the next step. */
  restoreConnections(): void {
    for (const [slot, connection] of this.open.connections) {
      const { op, isPaused } = connection
      if (isPaused)
        this.tellGateway({ event: 'connectionPaused', connection: slot, isPaused: false })
      connection.isPaused = false
      this.send(this.shard === registryShard ? this.ownRequest(slot) : 0, op)
    }
  }

  /** The third step. A channel sends nothing while it waits for an answer, so its requests come last. */
  restoreChannels(): void {
    const { channels, consumers } = this.open
    const unanswered = new Set(this.requests.values())
    for (const channel of channels.values()) {
      channel.deliveryBase = channel.lastDelivery
      channel.confirmedBase = channel.confirmed
      this.send(0, channel.op)
    }
    for (const consumer of consumers.values()) {
      const { op, channel } = consumer
      consumer.countBase = consumer.count
      if (!unanswered.has(op))
        this.send(this.ownRequest(channel.op.connection), { ...op, resumed: true })
    }
    for (const { unconfirmed, hasFailed } of channels.values()) {
      if (!hasFailed)
        for (const record of unconfirmed) this.parts.toLeader.record(this.shard, record)
    }
    for (const [request, op] of this.requests) this.send(request, op)
    for (const consumer of consumers.values()) this.sendCredit(consumer)
  }

  private sendCredit({ op, credit, countBase }: OpenConsumer): void {
    if (credit === undefined) return
    const fields = [op.consumer, credit.count - countBase, credit.credit, credit.flags]
    this.parts.toLeader.record(this.shard, recordOf(Record.linkCredit, fields))
  }

  private ownRequest(connection: number): number {
    this.ownRequests.set(++this.nextRequest, connection)
    return this.nextRequest
  }

  private send(request: number, op: ControlOp): void {
    this.parts.toLeader.control(this.shard, Record.control, request, pack(op))
  }
}

/** Makes the delivery ids of a channel go on from those of the leaders before. */
function numberDelivery(channel: OpenChannel, record: Buffer): void {
  if ((wordOf(record, 3) & EntryFlag.settled) !== 0) return
  channel.lastDelivery = addToWord(record, 2, channel.deliveryBase)
}
