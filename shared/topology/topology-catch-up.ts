// Makes a topology equal to another one by ordinary changes, so that queues which are in both are not touched. A
// shard on another node needs this, since it misses changes while its link to the registry is down.

import { pack } from '../bus/control.ts'
import { mapKey } from '../text-map.ts'
import type { BindingBatch } from './binding-batches.ts'
import { batchBindings, bindingsIn } from './binding-batches.ts'
import type { BindingRecord } from './records.ts'
import type { Topology } from './topology.ts'
import { bindingIdentity } from './topology.ts'
import type { TopologyChange } from './topology-change.ts'
import { bindingChange, changesThatMake } from './topology-copy.ts'

/** All that is declared in one topology, apart from what another one is known to have. */
export interface TopologyDescription {
  readonly changes: readonly TopologyChange[]
  readonly bindings: readonly BindingBatch[]
  /** The ids of the queues that are left out, since both have them with the same bindings. */
  readonly sameQueues: readonly number[]
  /** The buckets of users and vhosts that are left out, since they are the same in both. */
  readonly sameBuckets: readonly number[]
}

/** What a topology has, in short. */
export interface TopologySummary {
  readonly queueDigests: readonly string[]
  readonly bucketDigests?: Uint8Array | undefined
}

export function summarize({ digests, queuesById }: Topology): TopologySummary {
  return {
    queueDigests: digests?.queues.of(queuesById) ?? [],
    bucketDigests: digests?.buckets.bytes.slice(),
  }
}

/** Describes a topology for the one that has made this summary. */
export function describeTopology(
  topology: Topology,
  { queueDigests, bucketDigests }: TopologySummary,
): TopologyDescription {
  const { digests, queuesById } = topology
  const sameQueues = digests?.queues.matching(queuesById, queueDigests) ?? []
  const sameBuckets = (bucketDigests && digests?.buckets.matching(bucketDigests)) ?? []
  const omitted = { queues: new Set(sameQueues), buckets: new Set(sameBuckets) }
  return { ...batchBindings(changesThatMake(topology, omitted)), sameQueues, sameBuckets }
}

/** `apply` has to change `topology` at once. */
export function catchUp(
  topology: Topology,
  wanted: TopologyDescription,
  apply: (change: TopologyChange) => void,
): void {
  const sameQueues = new Set(wanted.sameQueues)
  const omitted = { allBindings: true, queues: sameQueues, buckets: new Set(wanted.sameBuckets) }
  const own = () => byKey(changesThatMake(topology, omitted))
  const wantedByKey = byKey(wanted.changes.filter(({ change }) => change !== 'bound'))
  // In reverse, queues go before their vhosts.
  for (const [key, change] of [...own()].reverse()) {
    const removal = wantedByKey.has(key) ? undefined : removalOf(change)
    if (removal !== undefined) apply(removal)
  }
  // It is read again, since a queue that was replaced by one of the same name is no longer paused.
  const left = own()
  for (const [key, change] of wantedByKey) {
    const old = left.get(key)
    if (old === undefined) apply(change)
    else if (hasChanged(old, change)) apply(updateTo(change))
  }
  catchUpBindings(topology, wanted, sameQueues, apply)
}

/** They are by far the most, and the shard serves nobody meanwhile, so they are looked up where they are. */
function catchUpBindings(
  { vhostsById }: Topology,
  { changes, bindings }: TopologyDescription,
  sameQueues: ReadonlySet<number>,
  apply: (change: TopologyChange) => void,
): void {
  const kept = new Set<BindingRecord>()
  const missing: TopologyChange[] = []
  for (const change of changes.concat(bindings.flatMap(bindingsIn))) {
    if (change.change !== 'bound') continue
    const source = vhostsById.get(change.vhost)?.exchanges.get(change.source)
    const binding = source?.outbound.size ? source.outbound.get(bindingIdentity(change)) : undefined
    if (binding === undefined) missing.push(change)
    else kept.add(binding)
  }
  const exchanges = [...vhostsById.values()].flatMap((vhost) => [...vhost.exchanges.values()])
  for (const { outbound } of exchanges)
    for (const binding of outbound.values())
      if (!sameQueues.has(binding.destination.id) && !kept.has(binding))
        apply(bindingChange('unbound', binding))
  for (const change of missing) apply(change)
}

function byKey(changes: Iterable<TopologyChange>): Map<string, TopologyChange> {
  const all = new Map<string, TopologyChange>()
  for (const change of changes)
    all.set(mapKey(JSON.stringify([change.change, subjectOf(change)])), change)
  return all
}

/** What tells two changes of the same kind apart. */
function subjectOf(change: TopologyChange): unknown {
  if ('id' in change) return change.id
  if (change.change === 'policySet') return [change.vhost, change.operator, change.policy.name]
  const { vhost, user, component, exchange, name } = change as Record<string, unknown>
  return [vhost, user, component, exchange, name]
}

function hasChanged(old: TopologyChange, wanted: TopologyChange): boolean {
  if (old.change === 'queueDeclared' && wanted.change === 'queueDeclared')
    return (old.alteration ?? unaltered).revision !== (wanted.alteration ?? unaltered).revision
  return !isFixed(old) && !Buffer.from(pack(old)).equals(pack(wanted))
}

/** What a standby that is ahead of the registry goes back to. */
const unaltered = {
  revision: 0,
  earlier: [],
  hasQuorumLevels: false,
  fillsScheduledLevel: false,
  isUnsorted: false,
}

/** The change that makes something which exists as a declaration says. */
export function updateTo(change: TopologyChange): TopologyChange {
  if (change.change === 'vhostAdded') return { ...change, change: 'vhostChanged' }
  if (change.change !== 'queueDeclared') return change
  const { vhost, name, type, alteration = unaltered } = change
  return { change: 'queueAltered', vhost, name, type, arguments: change.arguments, alteration }
}

/** Whether what a change declares can only be removed, and never altered. */
export function isFixed({ change }: TopologyChange): boolean {
  return change === 'exchangeDeclared' || change === 'bound'
}

/** The change that undoes a declaration. Limits have none, since they go with their vhost or user. */
export function removalOf(change: TopologyChange): TopologyChange | undefined {
  switch (change.change) {
    case 'vhostAdded':
      return { change: 'vhostDeleted', id: change.id }
    case 'vhostTraced':
      return { ...change, traced: false }
    case 'policySet':
      return { ...change, change: 'policyCleared', name: change.policy.name }
    case 'parameterSet':
      return { ...change, change: 'parameterCleared' }
    case 'userSet':
      return { change: 'userDeleted', name: change.name }
    case 'permissionsSet':
      return { ...change, change: 'permissionsCleared' }
    case 'topicPermissionsSet':
      return { ...change, change: 'topicPermissionsCleared' }
    case 'exchangeDeclared':
      return { ...change, change: 'exchangeDeleted' }
    case 'queueDeclared':
      return { ...change, change: 'queueDeleted' }
    case 'queuePaused':
      return { ...change, paused: false }
    case 'bound':
      return { ...change, change: 'unbound' }
    default:
      return undefined
  }
}
