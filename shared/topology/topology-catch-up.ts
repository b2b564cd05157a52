// Makes a topology equal to another one by ordinary changes, so that queues which are in both are not touched. A
// shard on another node needs this, since it misses changes while its link to the registry is down.

import { pack } from '../bus/control.ts'
import { mapKey } from '../text-map.ts'
import type { BindingRecord } from './records.ts'
import type { Topology } from './topology.ts'
import { bindingIdentity } from './topology.ts'
import type { TopologyChange } from './topology-change.ts'
import { bindingChange, changesThatMake } from './topology-copy.ts'

/** `wanted` is what `changesThatMake` gives for the other topology. `apply` has to change `topology` at once. */
export function catchUp(
  topology: Topology,
  wanted: readonly TopologyChange[],
  apply: (change: TopologyChange) => void,
): void {
  const wantedByKey = byKey(wanted.filter(({ change }) => change !== 'bound'))
  // In reverse, queues go before their vhosts.
  for (const [key, change] of [...byKey(changesThatMake(topology, false))].reverse()) {
    const removal = wantedByKey.has(key) ? undefined : removalOf(change)
    if (removal !== undefined) apply(removal)
  }
  // It is read again, since a queue that was replaced by one of the same name is no longer paused.
  const left = byKey(changesThatMake(topology, false))
  for (const [key, change] of wantedByKey) {
    const old = left.get(key)
    if (old === undefined) apply(change)
    else if (hasChanged(old, change))
      apply(change.change === 'vhostAdded' ? { ...change, change: 'vhostChanged' } : change)
  }
  catchUpBindings(topology, wanted, apply)
}

/** They are by far the most, and the shard serves nobody meanwhile, so they are looked up where they are. */
function catchUpBindings(
  { vhostsById }: Topology,
  wanted: readonly TopologyChange[],
  apply: (change: TopologyChange) => void,
): void {
  const kept = new Set<BindingRecord>()
  const missing: TopologyChange[] = []
  for (const change of wanted) {
    if (change.change !== 'bound') continue
    const source = vhostsById.get(change.vhost)?.exchanges.get(change.source)
    const binding = source?.outbound.get(bindingIdentity(change))
    if (binding === undefined) missing.push(change)
    else kept.add(binding)
  }
  const exchanges = [...vhostsById.values()].flatMap((vhost) => [...vhost.exchanges.values()])
  for (const { outbound } of exchanges)
    for (const binding of outbound.values())
      if (!kept.has(binding)) apply(bindingChange('unbound', binding))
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
  return !isFixed(old) && !Buffer.from(pack(old)).equals(pack(wanted))
}

/** Whether what a change declares can only be removed, and never altered. */
export function isFixed({ change }: TopologyChange): boolean {
  return change === 'exchangeDeclared' || change === 'queueDeclared' || change === 'bound'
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
