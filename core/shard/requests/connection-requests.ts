// Opens and closes connections and channels, with all that belongs to them.

import type { ControlOp } from '../../../shared/bus/control.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import { connectionRefusal, explanationOf } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import { shardDown } from '../../../shared/queue-down.ts'
import { NodeColumn, ProtocolColumn } from '../../../shared/statistics/columns.ts'
import { checkAccess, checkVhostAccess } from '../../../shared/topology/permissions.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { packetIdQueue } from '../../../shared/topology/topology.ts'
import { Block } from '../../model/queue/consumer.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { GatewayEnd } from '../state/connections.ts'
import { ShardChannel, ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { cancelConsumers, removeConsumer } from './consumer-removal.ts'
import type { RequestParts } from './request-parts.ts'
import { release, settleAll } from './settlement.ts'
import { setTokenExpiry } from './token-expiry.ts'

type Op<K extends ControlOp['op']> = Extract<ControlOp, { op: K }>

/** Adds a connection to this shard. The registry must have allowed it. */
export function openConnection(
  state: ShardState,
  end: GatewayEnd,
  op: Op<'openConnection'>,
): boolean {
  const vhost = state.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return false
  const { protocol = 'amqp091' } = op
  state.counters.onNode(NodeColumn.connectionsOpened)
  end.connectionCount++
  state.openCounts.vhostConnections.add(vhost.name)
  const connection = new ShardConnection(
    op.connection,
    op.owner,
    end,
    op.user,
    vhost,
    op.window,
    op.clientId,
    protocol,
  )
  connection.givenName = op.givenName
  connection.arrival = op.arrival
  connection.limit = op.limit
  state.openCounts.underLimit.add(op.limit)
  state.setGrant(connection, op.grant)
  setTokenExpiry(state, connection, op.expiresAt)
  end.connections[op.connection] = connection
  state.openCounts.userConnections.add(connection)
  if (state.shard === registryShard && op.resumable === true)
    state.resumableConnections.set(op.owner, connection)
  // Every shard hears of connections and channels, and one of them tells.
  if (state.shard === registryShard) state.clients.onConnection('connectionOpened', connection)
  return true
}

export function openChannel(state: ShardState, end: GatewayEnd, op: Op<'openChannel'>): void {
  const connection = end.connections[op.connection]
  if (connection === undefined) return
  const { clock, confirmed } = state
  const channel = new ShardChannel(op.channel, connection, clock, confirmed, op.number)
  if (connection.protocol === 'amqp10')
    channel.refusedBy = tellRefuser.bind(undefined, state, channel)
  if (channel.number !== undefined) state.openCounts.userChannels.add(connection.user)
  channel.limit = op.limit
  state.openCounts.underLimit.add(op.limit)
  state.counters.onNode(NodeColumn.channelsOpened)
  connection.channels.add(channel)
  end.channels[op.channel] = channel
  if (state.shard === registryShard) state.clients.onChannel('channelOpened', channel)
}

function tellRefuser(
  state: ShardState,
  channel: ShardChannel,
  sequence: number,
  target: number,
): void {
  const queue = state.topology.queuesById.get(target)
  if (queue === undefined || channel.closed) return
  state.event(channel.outlet, {
    event: 'queueRefused',
    channel: channel.id,
    sequence: sequence >>> 0,
    queue: queue.name,
    isFull: queue.settings.overflow !== 'drop-head',
  })
}

/**
 * Closes a channel: removes its consumers, requeues its unsettled deliveries and drops its open
 * transaction. Returns the auto-delete queues that have lost their last consumer.
 */
export function closeChannel(
  { state, replies, streamClients }: RequestParts,
  end: GatewayEnd,
  channel: ShardChannel,
): QueueRecord[] {
  const unused: QueueRecord[] = []
  channel.closed = true
  for (const consumer of [...channel.consumers]) {
    const queue = removeConsumer(state, end, consumer)
    if (queue !== undefined) unused.push(queue)
  }
  settleAll(state, channel, Outcome.requeueFailed)
  for (const held of channel.held) state.messages.release(held.row)
  channel.held.length = 0
  replies.close(channel)
  streamClients.closePublisher(channel)
  channel.connection.channels.delete(channel)
  if (channel.number !== undefined) state.openCounts.userChannels.remove(channel.connection.user)
  state.openCounts.underLimit.remove(channel.limit)
  state.counters.onNode(NodeColumn.channelsClosed)
  if (state.shard === registryShard) state.clients.onChannel('channelClosed', channel)
  if (channel.publishes) {
    state.counters.onProtocol(channel.connection.protocol, ProtocolColumn.publishers, -1)
  }
  end.channels[channel.id] = undefined
  return unused
}

/** Closes a connection on this shard. Returns the same as `closeChannel`. */
export function closeConnection(
  parts: RequestParts,
  end: GatewayEnd,
  connection: ShardConnection,
): QueueRecord[] {
  const { state, streamClients } = parts
  const unused: QueueRecord[] = []
  for (const channel of [...connection.channels]) {
    for (const queue of closeChannel(parts, end, channel)) unused.push(queue)
  }
  streamClients.dropConnection(connection)
  setTokenExpiry(state, connection, undefined)
  // A gateway that has crashed answers no question any more.
  parts.backendQuestions.onAnswer(connection, [])
  end.connections[connection.id] = undefined
  // Its gateway may have opened it again on a new link.
  if (state.resumableConnections.get(connection.owner) === connection)
    state.resumableConnections.delete(connection.owner)
  end.connectionCount--
  state.counters.onNode(NodeColumn.connectionsClosed)
  if (state.shard === registryShard) state.clients.onConnection('connectionClosed', connection)
  state.openCounts.vhostConnections.remove(connection.vhost.name)
  state.openCounts.userConnections.remove(connection)
  state.openCounts.underLimit.remove(connection.limit)
  return unused
}

/** Ends what the user may no longer do. PermissionGate has given the connection its new rights. */
export function recheckAccess(
  { state, streamClients }: RequestParts,
  end: GatewayEnd,
  op: Op<'recheckAccess'>,
): Answer<'recheckAccess'> {
  const connection = end.connections[op.connection]
  if (connection === undefined) return {}
  setTokenExpiry(state, connection, op.expiresAt)
  recheckConsumers(state, connection)
  streamClients.recheck(connection)
  const error = checkVhostAccess(state.topology.users, connection, connection.vhost.name)
  return error === undefined ? {} : { error }
}

/** The queues of this shard that a connection consumes. */
export function consumedQueues(
  { topology }: ShardState,
  { channels }: ShardConnection,
): QueueRecord[] {
  return [...channels]
    .flatMap(({ consumers }) => [...consumers])
    .flatMap(({ queue }) => topology.queuesById.get((queue as Queue).id) ?? [])
}

/** Cancels the connection's consumers of queues that its user may no longer read. */
function recheckConsumers(state: ShardState, connection: ShardConnection): void {
  const { vhost } = connection
  for (const channel of connection.channels) {
    const refused = [...channel.consumers].filter((consumer) => {
      const record = state.topology.queuesById.get((consumer.queue as Queue).id)
      if (record === undefined) return false
      const { users } = state.topology
      return checkAccess(users, connection, vhost.name, 'queue', record.name, 'read') !== undefined
    })
    cancelConsumers(state, refused)
  }
}

/**
 * Sets the prefetch of a whole channel. If it is above 0, each delivery that must be acknowledged
 * takes a token from now on.
 */
export function globalPrefetch(end: GatewayEnd, op: Op<'globalPrefetch'>): void {
  const channel = end.channels[op.channel]
  if (channel === undefined) return
  channel.tokenMode = op.limit > 0
  if (channel.tokenMode) return
  channel.tokens = 0
  channel.wanting = false
  release(channel.starved, Block.token)
}

/**
 * Has the MQTT clients closed that wait for the confirm of a message of QoS 2. They resume it exactly once when they
 * come back. What they publish until they are closed is ignored, since it could overtake that message.
 */
export function closeQos2Publishers(state: ShardState): void {
  const reason = 'a link between leaders has broken: messages of QoS 2 were under way'
  const error = connectionRefusal('ended', 'CONNECTION_FORCED', reason)
  for (const end of state.ends) {
    for (const channel of end.channels) {
      if (channel?.lastQos2 !== undefined && channel.confirms.isOutstanding(channel.lastQos2))
        state.failChannel(channel, error)
    }
  }
}

/**
 * Has the MQTT clients closed that keep the ids of their messages of QoS 2 on all shards, of which one has become absent.
 * That has to precede its refusals: a client would send such a message again, although other shards have taken it.
 */
export function closeKeepersOfIds(state: ShardState, absent: number): void {
  const error = connectionRefusal('ended', 'CONNECTION_FORCED', explanationOf(shardDown(absent)))
  for (const connection of state.ends.flatMap((end) => end.connections)) {
    if (connection?.clientId === undefined) continue
    if (consumedQueues(state, connection).some(({ name }) => packetIdQueue.test(name)))
      for (const channel of connection.channels) state.failChannel(channel, error)
  }
}
