// A super stream is created in steps: its exchange, then all streams, then their bindings in order. A crash can end that
// anywhere, and the repeated request has to do the rest.

import { fieldOf } from '../message/value.ts'
import type { BindingRecord, ExchangeRecord } from './records.ts'

export interface Partitioning {
  /** The names of the streams. */
  readonly partitions: readonly string[]
  /** One for each partition. */
  readonly bindingKeys: readonly string[]
}

/**
 * Whether `exchange` is what the first steps towards `wanted` leave. A whole super stream with fewer partitions is not,
 * since further ones would change where its keys go.
 */
export function isUnfinished(
  exchange: ExchangeRecord,
  { partitions, bindingKeys }: Partitioning,
): boolean {
  const { outbound, vhost } = exchange
  if (fieldOf(exchange.arguments, 'x-super-stream') === undefined) return false
  if (outbound.size === 0) return true
  // A binding that a client has made in another way would be there twice afterwards.
  const isStep = ({ destination, routingKey, arguments: args }: BindingRecord): boolean => {
    const order = fieldOf(args, 'x-stream-partition-order')
    if (order?.type !== 'l' || args.length > 1) return false
    const index = Number(order.value)
    return (
      index < outbound.size &&
      destination.name === partitions[index] &&
      routingKey === bindingKeys[index]
    )
  }
  return (
    outbound.size < partitions.length &&
    partitions.every((name) => vhost.queues.get(name)?.type === 'stream') &&
    outbound.values().every(isStep)
  )
}
