// Which federation links are defined: one for each upstream that the policy of an exchange or queue names.

import type { SetMember } from '../../../shared/links/upstream.ts'
import { membersOf, readUpstream } from '../../../shared/links/upstream.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { fieldOf } from '../../../shared/message/value.ts'
import { compilePattern } from '../../../shared/topology/name-matcher.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import type { RouteTarget, VhostRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { LinkPlan } from '../runtime/link.ts'
import type { LinkPlanner } from '../runtime/links.ts'
import { BindingWatch } from './binding-watch.ts'
import { DemandWatch } from './demand-watch.ts'
import { exchangeLink } from './exchange-link.ts'
import { queueLink } from './queue-link.ts'
import { purposeArgument } from './upstream-resources.ts'

export class FederationPlanner implements LinkPlanner {
  private readonly bindings: BindingWatch = new BindingWatch()
  private readonly demand: DemandWatch
  /** The names of all that has links, in any vhost. The deletion of anything else changes no plan. */
  private readonly federated: Set<string> = new Set()
  /** The policies that name an upstream, with those upstreams. */
  private readonly policies: Map<Policy | undefined, readonly SetMember[]> = new Map()

  constructor(host: LinkHost) {
    this.demand = new DemandWatch(host)
  }

  *plans({ vhosts }: Topology): Iterable<LinkPlan> {
    this.federated.clear()
    this.policies.clear()
    for (const vhost of vhosts.values()) {
      const before = this.policies.size
      for (const policy of vhost.policies.list()) {
        const members = upstreamsOf(vhost, policy)
        if (members.length > 0) this.policies.set(policy, members)
      }
      if (this.policies.size === before) continue
      for (const resource of [...vhost.exchanges.values(), ...vhost.queues.values()]) {
        const members = this.policies.get(resource.policy)
        if (members === undefined || !canBeFederated(resource)) continue
        this.federated.add(resource.name)
        for (const member of members) yield this.planOf(resource, member)
      }
    }
  }

  onChange(change: TopologyChange, { vhostsById }: Topology): boolean {
    if (change.change === 'bound' || change.change === 'unbound') {
      this.bindings.onChanged(vhostsById.get(change.vhost)?.exchanges.get(change.source))
    } else if (change.change === 'queueDeleted' || change.change === 'exchangeDeleted') {
      this.bindings.onDestinationDeleted()
      return this.federated.has(change.name)
    } else if (change.change === 'queueDeclared' || change.change === 'exchangeDeclared') {
      const kind = change.change === 'queueDeclared' ? 'queues' : 'exchanges'
      return this.policies.has(vhostsById.get(change.vhost)?.[kind].get(change.name)?.policy)
    }
    return change.change === 'policySet' || change.change === 'policyCleared'
  }

  private planOf(resource: RouteTarget, { name: upstream, overrides }: SetMember): LinkPlan {
    const { id, kind, name, vhost } = resource
    const own = vhost.parameters.get('federation-upstream')?.get(upstream) as JsonObject
    const value = { ...own, ...overrides }
    const tag = `federation-link-${upstream.slice(0, 75)}`
    return {
      kind: 'federation',
      vhost: vhost.name,
      title: `federation link of ${kind} '${name}' in vhost '${vhost.name}' to upstream '${upstream}'`,
      identity: { type: kind, [kind]: name, upstream, [`upstream_${kind}`]: value[kind] || name },
      // What is deleted and declared again has another id, and gets a new link.
      definition: [id, value],
      createTask: () =>
        resource.kind === 'exchange'
          ? exchangeLink(resource, readUpstream(value), tag, this.bindings)
          : queueLink(resource, readUpstream(value), tag, this.demand),
    }
  }
}

/** What federation itself has declared is never federated, or a policy for all names would not end. */
function canBeFederated(resource: RouteTarget): boolean {
  if (fieldOf(resource.arguments, purposeArgument) !== undefined) return false
  return resource.kind === 'exchange' ? !resource.internal : resource.type !== 'stream'
}

function upstreamsOf({ parameters }: VhostRecord, { definition }: Policy): SetMember[] {
  const names = [...(parameters.get('federation-upstream')?.keys() ?? [])]
  const set = definition['federation-upstream-set']
  if (typeof set === 'string' && set !== 'all') {
    const members = membersOf(parameters.get('federation-upstream-set')?.get(set)) ?? []
    return members.filter(({ name }) => names.includes(name))
  }
  const pattern = definition['federation-upstream-pattern']
  const matcher = typeof pattern === 'string' ? compilePattern(pattern) : undefined
  const isNamed = (name: string): boolean =>
    matcher !== undefined && 'test' in matcher
      ? matcher.test(name)
      : set === 'all' || name === definition['federation-upstream']
  return names.filter(isNamed).map((name) => ({ name, overrides: {} }))
}
