// A simulated node with one client, which puts queues and exchanges on the shards that a test names.

import { expect } from 'vitest'
import type { MetadataStore } from '../../../../core/store/metadata/metadata-store.ts'
import { NoMetadata } from '../../../../core/store/metadata/metadata-store.ts'
import type { OpOf } from '../../../../shared/bus/control.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { encodeProperties } from '../../../../shared/message/properties.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { placeQueue } from '../../../../shared/placement.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

type Declaration = 'exchangeDeclare' | 'queueDeclare' | 'exchangeBind' | 'queueBind' | 'queueDelete'

export const deduplicating: FieldTable = [['x-message-deduplication', { type: 't', value: true }]]

/** The arguments of a queue that has room for `length` messages. */
export function limit(length: number, overflow = 'reject-publish'): FieldTable {
  return [
    ['x-max-length', { type: 'I', value: length }],
    ['x-overflow', { type: 'S', value: overflow }],
  ]
}

export class Client {
  readonly node: SimNode
  readonly channel: SimChannel
  private readonly shards: number
  readonly connection: SimConnection
  private last = 0

  constructor(
    shards: number,
    ringWords = 4096,
    slabBytes: number = 16 * 1024,
    metadata: MetadataStore = new NoMetadata(),
    alarmCopiesMax?: number,
  ) {
    this.shards = shards
    this.node = new SimNode({ shards, ringWords, slabBytes, metadata, alarmCopiesMax })
    this.node.provision()
    this.connection = new SimConnection(this.node.startGateway().port, 'connection')
    this.node.settle()
    this.channel = new SimChannel(this.connection)
    this.channel.mode = EntryFlag.confirm
  }

  /** A name that is new, of a queue or exchange that lies on `shard`. */
  nameOn(shard: number): string {
    for (;;) {
      const name = `name ${++this.last}`
      if (placeQueue('/', name, this.shards) === shard % this.shards) return name
    }
  }

  exchange(shard: number, type = 'fanout', args: FieldTable = deduplicating): string {
    const { slot: connection } = this.connection
    const exchange = this.nameOn(shard)
    const flags = { passive: false, durable: true, autoDelete: false, internal: false } as const
    this.request({
      op: 'exchangeDeclare',
      connection,
      exchange,
      type,
      ...flags,
      arguments: args,
    })
    return exchange
  }

  queue(shard: number, args: FieldTable = []): string {
    const { slot: connection } = this.connection
    const queue = this.nameOn(shard)
    const flags = { passive: false, durable: true, exclusive: false, autoDelete: false } as const
    this.request({ op: 'queueDeclare', connection, queue, ...flags, arguments: args })
    return queue
  }

  deleteQueue(queue: string): void {
    const { slot: connection } = this.connection
    this.request({ op: 'queueDelete', connection, queue, ifUnused: false, ifEmpty: false })
  }

  bindExchange(source: string, destination: string, routingKey = ''): void {
    const { slot: connection } = this.connection
    this.request({
      op: 'exchangeBind',
      connection,
      source,
      destination,
      routingKey,
      arguments: [],
    })
  }

  bindQueue(exchange: string, queue: string): void {
    const { slot: connection } = this.connection
    this.request({ op: 'queueBind', connection, exchange, queue, routingKey: '', arguments: [] })
  }

  publish(exchange: string, id: string | undefined, body: string, more: FieldTable = []): void {
    const headers: FieldTable =
      id === undefined ? [] : [['x-deduplication-header', { type: 'S', value: id }]]
    const props = Buffer.from(encodeProperties({ headers: [...headers, ...more] }))
    expect(this.channel.publish(exchange, '', Buffer.from(body), { props })).toBe(true)
  }

  /** Messages that wait in a queue. */
  count(queue: string): number {
    const { state } = this.node.shard(placeQueue('/', queue, this.shards))
    const record = state.topology.vhosts.get('/')?.queues.get(queue)
    return state.queues.get(record?.id ?? 0)?.readyCount() ?? -1
  }

  private request(op: OpOf<Declaration>): void {
    let error: unknown = 'no answer'
    this.connection.request(0, op, (reply) => {
      error = reply.error
    })
    this.node.settle()
    expect(error).toBeUndefined()
  }
}
