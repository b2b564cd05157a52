// Connections and channels with RabbitMQ's fields.

import { fieldOf, textOf } from '../../../shared/message/value.ts'
import type {
  ChannelCounts,
  ChannelFacts,
  ConnectionFacts,
  OwnerFacts,
  TlsFacts,
} from '../../host/client-facts.ts'
import { tableToJson } from '../arguments.ts'
import type { Json } from '../lists/list.ts'
import { nodeName } from '../node-name.ts'
import type { TellHistory } from './client-histories.ts'
import type { Rates } from './rates.ts'
import { withRates } from './rates.ts'

export function connectionToJson(
  facts: ConnectionFacts,
  rates: Rates,
  now: number,
  tellHistory?: TellHistory,
): Json {
  const counts = connectionCounts(facts)
  const key = `connection ${facts.name} ${facts.connectedAt}`
  const ownName = textOf(fieldOf(facts.properties, 'connection_name')) ?? facts.givenName
  return {
    name: facts.name,
    ...(ownName === undefined ? {} : { user_provided_name: ownName }),
    node: facts.node ?? nodeName,
    type: 'network',
    protocol: facts.protocol,
    state: facts.state,
    user: facts.user,
    user_who_performed_action: facts.user,
    vhost: facts.vhost,
    host: facts.localAddress,
    port: facts.localPort,
    peer_host: facts.address,
    peer_port: facts.port,
    auth_mechanism: facts.mechanism ?? 'none',
    ...tlsToJson(facts.tls),
    connected_at: facts.connectedAt,
    channels: facts.channels,
    channel_max: facts.channelMax,
    frame_max: facts.frameMax,
    timeout: facts.heartbeatSeconds,
    client_properties: tableToJson(facts.properties),
    ...(facts.containerId === undefined ? {} : { container_id: facts.containerId }),
    ...(facts.sessionId === undefined ? {} : { session_id: facts.sessionId }),
    ...(facts.mqttSession && {
      mqtt_session: facts.mqttSession.name,
      is_told_close_reason: !facts.hearsNoReason,
    }),
    ...withRates(counts, rates.of(key, counts, now), tellHistory),
    recv_cnt: facts.reads,
    send_cnt: facts.writes,
    send_pend: facts.bytesQueued,
  }
}

/** How many bytes have come from the client and gone to it. */
export function connectionCounts(facts: ConnectionFacts): { recv_oct: number; send_oct: number } {
  return { recv_oct: facts.bytesReceived, send_oct: facts.bytesSent }
}

export function channelToJson(
  facts: ChannelFacts,
  rates: Rates,
  now: number,
  tellHistory?: TellHistory,
): Json {
  const name = channelName(facts)
  const stats = messageStats(facts.counts)
  return {
    name,
    number: facts.number,
    node: facts.node ?? nodeName,
    user: facts.user,
    user_who_performed_action: facts.user,
    vhost: facts.vhost,
    state: facts.state,
    condition: channelCondition(facts),
    connection_details: connectionDetails(facts),
    prefetch_count: facts.prefetch,
    global_prefetch_count: facts.globalPrefetch,
    consumer_count: facts.consumers,
    confirm: facts.confirms,
    transactional: facts.transactional,
    messages_unacknowledged: facts.unacknowledged,
    messages_unconfirmed: facts.unconfirmed,
    messages_uncommitted: facts.uncommitted,
    acks_uncommitted: facts.uncommittedAcks,
    ...(stats === undefined
      ? {}
      : { message_stats: withRates(stats, rates.of(`channel ${name}`, stats, now), tellHistory) }),
  }
}

/**
 * Says more than RabbitMQ's `state`. `prefetches` are what was agreed with each consumer; a list does not know them,
 * and goes by what the channel has now.
 */
export function channelCondition(
  { consumers, globalPrefetch, prefetch, state, unacknowledged }: ChannelFacts,
  prefetches: readonly number[] = [prefetch * consumers],
): 'flow' | 'prefetch_full' | 'running' {
  if (state === 'flow' || unacknowledged === 0 || consumers === 0) return state
  const together = prefetches.includes(0) ? 0 : prefetches.reduce((sum, each) => sum + each, 0)
  const isFull = [globalPrefetch, together].some((max) => max > 0 && unacknowledged >= max)
  return isFull ? 'prefetch_full' : 'running'
}

export function channelName({
  connection,
  number,
}: Pick<ChannelFacts, 'connection' | 'number'>): string {
  return `${connection} (${number})`
}

/** The connection of a channel, by its name `host:port -> host:port`. */
export function connectionDetails({
  connection: name,
  givenName,
}: Pick<OwnerFacts, 'connection' | 'givenName'>): Json {
  const names = { name, user_provided_name: givenName }
  const peer = name.slice(0, name.indexOf(' '))
  const colon = peer.lastIndexOf(':')
  // A shovel or federation link of this node has no socket.
  if (colon < 0) return { ...names, peer_host: '', peer_port: 0 }
  return { ...names, peer_host: peer.slice(0, colon), peer_port: Number(peer.slice(colon + 1)) }
}

/** Every field that `messageStats` can have. */
export const messageStatNames: readonly string[] = [
  'publish',
  'confirm',
  'return_unroutable',
  'deliver',
  'deliver_no_ack',
  'get',
  'get_no_ack',
  'get_empty',
  'deliver_get',
  'redeliver',
  'ack',
]

/** Undefined before anything has happened. Publishing and consuming have their fields from then on. */
export function messageStats(counts: ChannelCounts): Readonly<Record<string, number>> | undefined {
  const { delivered, deliveredNoAck, got, gotNoAck, gotNothing, published } = counts
  const deliveries = delivered + deliveredNoAck + got + gotNoAck
  if (published + deliveries + gotNothing === 0) return undefined
  const publishing = {
    publish: published,
    confirm: counts.confirmed,
    return_unroutable: counts.returned,
  }
  const consuming = {
    deliver: delivered,
    deliver_no_ack: deliveredNoAck,
    get: got,
    get_no_ack: gotNoAck,
    get_empty: gotNothing,
    deliver_get: deliveries,
    redeliver: counts.redelivered,
    ack: counts.acknowledged,
  }
  return {
    ...(published === 0 ? {} : publishing),
    ...(deliveries + gotNothing === 0 ? {} : consuming),
  }
}

function tlsToJson(tls: TlsFacts | undefined): Json {
  const suite = /^TLS_(?:(.+)_WITH_)?(.+)_([A-Z0-9]+)$/.exec(tls?.cipher ?? '')
  const [, exchange, cipher, hash] = suite ?? []
  const certificate = tls?.certificate
  return {
    ssl: tls !== undefined,
    ssl_protocol: tls?.version.toLowerCase() ?? null,
    ssl_key_exchange: tls === undefined ? null : (exchange?.toLowerCase() ?? 'any'),
    ssl_cipher: cipher?.toLowerCase() ?? null,
    ssl_hash: hash?.toLowerCase() ?? null,
    peer_cert_subject: certificate?.subject ?? null,
    peer_cert_issuer: certificate?.issuer ?? null,
    peer_cert_serial_number: certificate?.serialNumber ?? null,
    peer_cert_validity:
      certificate === undefined ? null : `${certificate.validFrom} - ${certificate.validTo}`,
  }
}
