// The bindings of a vhost as the API shows them. Every queue is bound to the default exchange by its
// own name, which nobody has declared.

import type {
  BindingRecord,
  ExchangeRecord,
  QueueRecord,
  RouteTarget,
  VhostRecord,
} from '../../../shared/topology/records.ts'
import { tableToJson } from '../arguments.ts'
import type { Catalog } from '../catalog.ts'
import { declaredMarkOf } from '../declared-marks.ts'
import type { Json, ListSource } from '../lists/list.ts'
import { joinLists } from '../lists/list.ts'
import { propertiesKey } from './properties-key.ts'

/** By source, then by destination, then by routing key. */
export function bindingsIn(catalog: Catalog, vhost: VhostRecord): readonly BindingRecord[] {
  return joinLists(catalog.inOrder(vhost.exchanges).map((source) => bindingsFrom(catalog, source)))
}

/** By destination, then by routing key. */
export function bindingsFrom(catalog: Catalog, source: ExchangeRecord): readonly BindingRecord[] {
  return source.name === ''
    ? catalog.inOrder(source.vhost.queues).map(defaultBinding)
    : inBindingOrder([...source.outbound.values()])
}

export function bindingsTo(destination: RouteTarget): BindingRecord[] {
  const declared = [...destination.inbound]
  return destination.kind === 'queue' ? [defaultBinding(destination), ...declared] : declared
}

export function bindingsBetween(source: ExchangeRecord, destination: RouteTarget): BindingRecord[] {
  return bindingsTo(destination).filter((binding) => binding.source === source)
}

/** By source, then by destination, then by routing key. */
export function inBindingOrder(bindings: readonly BindingRecord[]): readonly BindingRecord[] {
  return bindings.toSorted(
    (one, other) =>
      compareTexts(one.source.name, other.source.name) ||
      compareTexts(one.destination.name, other.destination.name) ||
      compareTexts(one.routingKey, other.routingKey),
  )
}

export function listOfBindings(bindings: readonly BindingRecord[]): ListSource<BindingRecord> {
  return {
    items: bindings,
    nameOf: ({ destination }) => destination.name,
    render: renderBinding,
  }
}

export function renderBinding({
  arguments: args,
  destination,
  routingKey,
  source,
}: BindingRecord): Json {
  return {
    source: source.name,
    vhost: source.vhost.name,
    destination: destination.name,
    destination_type: destination.kind,
    routing_key: routingKey,
    arguments: tableToJson(args),
    properties_key: propertiesKey(routingKey, args),
    // Those of the default exchange cannot be deleted.
    mark: source.name === '' ? undefined : declaredMarkOf(source, destination),
  }
}

function defaultBinding(queue: QueueRecord): BindingRecord {
  const source = queue.vhost.exchanges.get('') as ExchangeRecord
  return { source, destination: queue, routingKey: queue.name, arguments: [], identity: '' }
}

function compareTexts(one: string, other: string): number {
  return one < other ? -1 : one > other ? 1 : 0
}
