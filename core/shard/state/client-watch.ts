// Tells gateways and the event exchange what clients open and close, while they want to know it.

import type { ClientChange } from '../../../shared/bus/client-change.ts'
import type { ShardEvent } from '../../../shared/bus/control.ts'
import type { Consumer } from '../../model/queue/consumer.ts'
import type { GatewayEnd, ShardChannel, ShardConnection } from './connections.ts'
import type { SystemOutbox } from './system-outbox.ts'

interface Surroundings {
  readonly event: (end: GatewayEnd, event: ShardEvent) => void
  readonly outbox: SystemOutbox | undefined
  readonly areConsumersAway: boolean
}

/** More changes in one turn are only counted. Nobody reads so many, and they must not hold up the shard. */
const changesMax = 500

export class ClientWatch {
  private readonly around: Surroundings
  private readonly watchers: Set<GatewayEnd>
  private changes: ClientChange[]
  private omitted: number

  constructor(around: Surroundings) {
    this.around = around
    this.watchers = new Set()
    this.changes = []
    this.omitted = 0
  }

  set(end: GatewayEnd, isWatching: boolean): void {
    if (isWatching) this.watchers.add(end)
    else this.watchers.delete(end)
  }

  onConnection(change: 'connectionOpened' | 'connectionClosed', connection: ShardConnection): void {
    if (!this.isWatched(connection) && !this.isPublished(connection)) return
    this.add(connection, { change, ...ownerOf(connection), protocol: connection.protocol })
  }

  onChannel(change: 'channelOpened' | 'channelClosed', { connection, number }: ShardChannel): void {
    if (!this.isWatched(connection) && !this.isPublished(connection)) return
    this.add(connection, { change, ...ownerOf(connection), channel: number })
  }

  onConsumer(change: 'consumerAdded' | 'consumerRemoved', consumer: Consumer, queue: string): void {
    const { connection, number } = consumer.channel as ShardChannel
    if (!this.isWatched(connection) && !this.isPublished(connection)) return
    const { exclusive, noAck, prefetch, tag } = consumer
    this.add(connection, {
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
      else this.around.event(end, { event: 'clientsChanged', changes, omitted })
    }
  }

  /** A gateway that watches has no clients of its own, only what it opens for its requests. */
  private isWatched({ end }: ShardConnection): boolean {
    return this.watchers.size > 0 && !this.watchers.has(end)
  }

  /** Clients that move from one leader of a cluster to the next neither close nor open anything. */
  private isPublished({ end }: ShardConnection): boolean {
    const { outbox, areConsumersAway } = this.around
    return outbox?.wantsEvents === true && !areConsumersAway && end.name !== 'http'
  }

  private add(connection: ShardConnection, change: ClientChange): void {
    if (this.isPublished(connection)) this.around.outbox?.onClient(change, connection.givenName)
    if (!this.isWatched(connection)) return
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
