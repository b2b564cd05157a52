// A short form for many new bindings. JSON is read and written by native code, so it is several times as fast as
// msgpack for their texts. Arguments stay as they are, since JSON would lose their types.

import { bindingKeyBytesMax } from './name-lengths.ts'
import type { BindingChange, TopologyChange } from './topology-change.ts'

export interface BindingBatch {
  /** JSON of one Row for each binding. */
  readonly rows: string
  readonly arguments: readonly BindingChange['arguments'][]
}

type Row = [
  vhost: number,
  source: string,
  BindingChange['destinationKind'],
  destination: string,
  key: string,
]

/** So many keys of `bindingKeyBytesMax` fit into a string. The registry does not refuse longer ones, so those stay out. */
const batchSize = 250

/** Separates the changes `bound` from all others. */
export function batchBindings(all: Iterable<TopologyChange>): {
  changes: TopologyChange[]
  bindings: BindingBatch[]
} {
  const changes: TopologyChange[] = []
  const bindings: BindingBatch[] = []
  const pending: BindingChange[] = []
  for (const change of all) {
    if (change.change !== 'bound' || change.routingKey.length > bindingKeyBytesMax)
      changes.push(change)
    else if (pending.push(change) === batchSize) bindings.push(batchOf(pending.splice(0)))
  }
  if (pending.length > 0) bindings.push(batchOf(pending))
  return { changes, bindings }
}

function batchOf(bindings: readonly BindingChange[]): BindingBatch {
  const rows = bindings.map(
    (each): Row => [
      each.vhost,
      each.source,
      each.destinationKind,
      each.destination,
      each.routingKey,
    ],
  )
  return { rows: JSON.stringify(rows), arguments: bindings.map((each) => each.arguments) }
}

export function bindingsIn(batch: BindingBatch): BindingChange[] {
  return (JSON.parse(batch.rows) as Row[]).map(
    ([vhost, source, destinationKind, destination, routingKey], index) => ({
      change: 'bound',
      vhost,
      source,
      destinationKind,
      destination,
      routingKey,
      arguments: batch.arguments[index] ?? [],
    }),
  )
}
