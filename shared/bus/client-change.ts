// What clients open and close, as shards tell it to a gateway that has asked for it (see `watchClients`).

import type { FieldTable } from '../message/value.ts'
import type { ClientProtocol } from '../statistics/client-protocols.ts'

export type ClientChange = ConnectionChange | ChannelChange | ConsumerChange

interface OwnedChange {
  /** The name of the connection. */
  readonly connection: string
  readonly user: string
  readonly vhost: string
}

export interface ConnectionChange extends OwnedChange {
  readonly change: 'connectionOpened' | 'connectionClosed'
  readonly protocol: ClientProtocol
}

export interface ChannelChange extends OwnedChange {
  readonly change: 'channelOpened' | 'channelClosed'
  /** Undefined in protocols that number none. */
  readonly channel: number | undefined
}

export interface ConsumerChange extends OwnedChange {
  readonly change: 'consumerAdded' | 'consumerRemoved'
  readonly channel: number | undefined
  readonly queue: string
  readonly tag: string
  readonly noAck: boolean
  readonly exclusive: boolean
  readonly prefetch: number
  readonly arguments: FieldTable
}

/** The routing keys of RabbitMQ's event exchange. */
export const clientEventNames: Readonly<Record<ClientChange['change'], string>> = {
  connectionOpened: 'connection.created',
  connectionClosed: 'connection.closed',
  channelOpened: 'channel.created',
  channelClosed: 'channel.closed',
  consumerAdded: 'consumer.created',
  consumerRemoved: 'consumer.deleted',
}
