// The part of a shard's journal that answers the gateway while the shard's group is absent. What only opens or closes
// something succeeds, since the journal will tell the next leader what is open then. Consumers wait for that leader.
//
// A channel publishes through one shard, also to the queues of others. If that one is absent, the channel takes a
// detour through another, and keeps it so that its messages stay in order.

import type { ControlOp, OpOf, ShardEvent } from '../../../shared/bus/control.ts'
import { pack } from '../../../shared/bus/control.ts'
import { EntryFlag, Record } from '../../../shared/bus/wire.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { queueDown, shardDown } from '../../../shared/queue-down.ts'
import { recordOf, wordOf } from './bridge-items.ts'
import type { Detour, OpenChannel, OpenSessions } from './open-sessions.ts'

export interface AbsenceParts {
  readonly isAbsent: (shard: number) => boolean
  /** A shard that is not absent, if the journal has any. */
  readonly findDetour: () => Detour | undefined
  /** The connection cannot go on. */
  readonly close: (connection: number, reason: string) => void
}

interface AbsentShardParts extends AbsenceParts {
  readonly open: OpenSessions
  readonly tellGateway: (event: ShardEvent) => void
  /** These two are taken as if the shard had sent them. */
  readonly reply: (request: number, payload: Uint8Array) => void
  readonly say: (type: number, record: Buffer) => void
}

export class AbsentShard {
  private readonly shard: number
  private readonly parts: AbsentShardParts
  /** The event that comes before each refusal `isElsewhere`. */
  private lastPlace: Extract<ShardEvent, { event: 'queuePlaced' }> | undefined

  constructor(shard: number, parts: AbsentShardParts) {
    this.shard = shard
    this.parts = parts
  }

  get isOn(): boolean {
    return this.parts.isAbsent(this.shard)
  }

  /** Ends all that waits for the shard, except for requests. */
  begin(): void {
    const { open, close } = this.parts
    for (const { channel, reply } of open.consumers.values()) {
      const { connection, clientId } = channel.connection.op
      // Neither client could be told that it gets nothing more, and both get a new queue with a new connection.
      if (reply?.replyTo !== undefined) close(connection, 'it had the queue for direct replies')
      else if (clientId !== undefined) close(connection, 'it has a queue of the session')
    }
    for (const channel of open.channels.values()) {
      const records = [...channel.unconfirmed.splice(0), ...channel.uncommitted.splice(0)]
      if (!channel.hasFailed) for (const record of records) this.publish(channel, record)
      if (channel.tokens > 0)
        this.parts.say(Record.unused, recordOf(Record.unused, [channel.op.channel, channel.tokens]))
    }
  }

  /** Takes a record `publish` or `streamPublish`, while the shard is absent or the channel has a detour. */
  publish(channel: OpenChannel, record: Buffer): void {
    const { op, clientId } = channel.connection
    const isStream = record[0] === Record.streamPublish
    const flags = isStream ? EntryFlag.confirm : wordOf(record, 2)
    // Only a session that is stored takes its client id on this shard. Its packet ids have to be in the same log.
    if (clientId !== undefined && (flags & (EntryFlag.once | EntryFlag.here)) !== 0)
      return this.parts.close(op.connection, 'it has the ids of the messages of QoS 2')
    const detour = isStream ? undefined : this.detourOf(channel)
    if (detour !== undefined) return detour.publish(record)
    if ((flags & EntryFlag.confirm) === 0 || (flags & EntryFlag.transactional) !== 0) return
    channel.unconfirmed.push(record)
    this.parts.say(Record.confirm, recordOf(Record.confirm, [channel.op.channel, 1, 1]))
  }

  /** Returns true if the request has to follow the messages that take a detour, and has done so. */
  passesOn(request: number, op: ControlOp): boolean {
    const channel = 'channel' in op ? this.parts.open.channels.get(op.channel) : undefined
    let detour: Detour | undefined
    if (op.op === 'closeChannel') channel?.detour?.request(0, pack(op))
    else if (op.op === 'fence') detour = channel?.detour
    else if (op.op === 'txCommit' || op.op === 'txRollback')
      detour = channel && this.detourOf(channel)
    // The gateway limits by these how much it has under way (see PublishWindow).
    else if (op.op === 'sync' && op.channel === -1 && this.isOn) detour = this.parts.findDetour()
    detour?.request(request, pack(op))
    return detour !== undefined
  }

  answer(request: number, op: ControlOp): void {
    this.parts.reply(request, pack(this.replyTo(op)))
  }

  notePlace(event: ShardEvent): void {
    if (event.event === 'queuePlaced') this.lastPlace = event
  }

  /** What replaces the refusal of a shard that sends the gateway to an absent one. */
  refusalFor(error: Refusal | undefined): Refusal | undefined {
    const place = error?.isElsewhere && this.lastPlace
    if (!place || !this.parts.isAbsent(place.shard)) return undefined
    return queueDown(place.queue, place.vhost)
  }

  private detourOf(channel: OpenChannel): Detour | undefined {
    if (channel.detour === undefined && this.isOn) {
      channel.detour = this.parts.findDetour()
      channel.detour?.adopt(channel.op, channel.confirmed)
    }
    return channel.detour
  }

  private replyTo(op: ControlOp): object {
    switch (op.op) {
      case 'openChannel':
      case 'closeChannel':
      case 'closeConnection':
      case 'recheckAccess':
      case 'cancel':
      case 'fence':
      case 'txRollback':
      case 'bindSubscription':
      case 'unbindSubscription':
      case 'streamUnsubscribe':
        return {}
      case 'sync':
        return this.replyToSync(op)
      case 'takeClientId':
        return { taken: true }
      case 'queueDemand':
        return { demands: op.queues.map(() => 0) }
      default:
        return { error: this.refusalOf(op) }
    }
  }

  private replyToSync(op: OpOf<'sync'>): object {
    const connection = this.parts.open.connectionOf(op)?.op
    if (connection === undefined || (op.atOnce && op.leaving === undefined)) return {}
    // An MQTT session takes any answer for a success.
    if (connection.clientId !== undefined)
      this.parts.close(connection.connection, 'it has a queue of the session')
    return { error: shardDown(this.shard) }
  }

  /** The gateway only guesses where a queue is. So it is sent to a shard that knows, and has the queue or names its place. */
  private refusalOf(op: ControlOp): Refusal {
    const { open, findDetour, tellGateway } = this.parts
    const vhost = open.connectionOf(op)?.op.vhost
    if (vhost !== undefined && 'stream' in op) return queueDown(op.stream, vhost)
    const queue = 'queue' in op ? op.queue : undefined
    if (vhost === undefined || queue === undefined) return shardDown(this.shard)
    const detour = findDetour()
    if (detour === undefined) return queueDown(queue, vhost)
    tellGateway({ event: 'queuePlaced', vhost, queue, shard: detour.shard })
    return { ...queueDown(queue, vhost), isElsewhere: true }
  }
}
