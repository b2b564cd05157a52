// Tells gateways what clients open and close, while they want to know it.

import type { ClientChange } from '../../shared/bus/client-change.ts'
import type { ShardEvent } from '../../shared/bus/control.ts'
import type { Consumer } from '../queue/consumer.ts'
import type { GatewayEnd, ShardChannel, ShardConnection } from './connections.ts'

/** More changes in one turn are only counted. Nobody reads so many, and they must not hold up the shard. */
const changesMax = 500

export class ClientWatch {
  private readonly event: (end: GatewayEnd, event: ShardEvent) => void
  private readonly watchers: Set<GatewayEnd>
  private changes: ClientChange[]
  private omitted: number

  constructor(event: (end: GatewayEnd, event: ShardEvent) => void) {
    this.event = event
    this.watchers = new Set()
    this.changes = []
    this.omitted = 0
  }

  set(end: GatewayEnd, isWatching: boolean): void {
    if (isWatching) this.watchers.add(end)
    else this.watchers.delete(end)
  }

  onConnection(change: 'connectionOpened' | 'connectionClosed', connection: ShardConnection): void {
    if (!this.isWatched(connection)) return
    this.add({ change, ...ownerOf(connection), protocol: connection.protocol })
  }

  onChannel(change: 'channelOpened' | 'channelClosed', { connection, number }: ShardChannel): void {
    if (!this.isWatched(connection)) return
    this.add({ change, ...ownerOf(connection), channel: number })
  }

  onConsumer(change: 'consumerAdded' | 'consumerRemoved', consumer: Consumer, queue: string): void {
    const { connection, number } = consumer.channel as ShardChannel
    if (!this.isWatched(connection)) return
    const { exclusive, noAck, prefetch, tag } = consumer
    this.add({
      change,
      ...ownerOf(connection),
      channel: number,
      queue,
      tag,
      noAck,
      exclusive,
      prefetch,
      arguments: consumer.arguments,
    })
  }

  /** Has to be called once in a turn. */
  flush(): void {
    if (this.changes.length === 0) return
    const { changes, omitted } = this
    this.changes = []
    this.omitted = 0
    for (const end of this.watchers) {
      if (end.lost) this.watchers.delete(end)
      else this.event(end, { event: 'clientsChanged', changes, omitted })
    }
  }

  /** A gateway that watches has no clients of its own, only what it opens for its requests. */
  private isWatched({ end }: ShardConnection): boolean {
    return this.watchers.size > 0 && !this.watchers.has(end)
  }

  private add(change: ClientChange): void {
    if (this.changes.length < changesMax) this.changes.push(change)
    else this.omitted++
  }
}

function ownerOf({ name, user, vhost }: ShardConnection): {
  connection: string
  user: string
  vhost: string
} {
  return { connection: name, user, vhost: vhost.name }
}
