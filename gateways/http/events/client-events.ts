// What clients open and close, as events with the names of RabbitMQ's event exchange.

import type { ClientChange } from '../../../shared/bus/client-change.ts'
import { clientEventNames } from '../../../shared/bus/client-change.ts'
import { tableToJson } from '../arguments.ts'
import { connectionDetails } from '../clients/connection-json.ts'
import type { Json } from '../lists/list.ts'

export interface ClientEvent {
  readonly name: string
  /** Whose client it is. */
  readonly user: string
  readonly fields: Json
}

export function clientEventOf(change: ClientChange): ClientEvent {
  const { connection, user, vhost } = change
  return {
    name: clientEventNames[change.change],
    user,
    fields: { ...factsOf(change), connection, user, vhost },
  }
}

function factsOf(change: ClientChange): Json {
  const { connection } = change
  if ('protocol' in change) {
    return { ...connectionDetails({ connection }), protocol: change.protocol }
  }
  const { channel } = change
  const channelName = channel === undefined ? undefined : `${connection} (${channel})`
  if (!('queue' in change)) return { name: channelName, number: channel }
  return {
    consumer_tag: change.tag,
    queue: change.queue,
    channel: channelName,
    ack_required: !change.noAck,
    exclusive: change.exclusive,
    prefetch_count: change.prefetch,
    arguments: tableToJson(change.arguments),
  }
}
