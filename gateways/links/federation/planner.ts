// Which federation links are defined: one for each upstream that the policy of an exchange or queue names.

import type { SetMember } from '../../../shared/links/upstream.ts'
import { readUpstream } from '../../../shared/links/upstream.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { fieldOf } from '../../../shared/message/value.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import type { RouteTarget, VhostRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { LinkHost } from '../../host/link-host.ts'
import { purposeArgument } from '../ends/broker-client.ts'
import { DemandWatch } from '../runtime/demand-watch.ts'
import type { LinkPlan } from '../runtime/link.ts'
import type { LinkPlanner } from '../runtime/links.ts'
import { BindingWatch } from './binding-watch.ts'
import { exchangeLink } from './exchange-link.ts'
import { queueLink } from './queue-link.ts'
import { namesUpstreams, UpstreamSearch } from './upstream-search.ts'

export class FederationPlanner implements LinkPlanner {
  private readonly bindings: BindingWatch = new BindingWatch()
  private readonly demand: DemandWatch
  /** The names of all that has links, in any vhost. The deletion of anything else changes no plan. */
  private readonly federated: Set<string> = new Set()
  /** The upstreams of the policies that apply to something. */
  private readonly upstreams: Map<Policy, readonly SetMember[]> = new Map()
  private readonly linksMax: number

  constructor(host: LinkHost) {
    this.demand = new DemandWatch(host)
    this.linksMax = host.settings['links.max_per_vhost']
  }

  *plans({ vhosts }: Topology): Iterable<LinkPlan> {
    this.federated.clear()
    this.upstreams.clear()
    for (const vhost of vhosts.values()) {
      if (vhost.policies.list().some(namesUpstreams)) yield* this.plansIn(vhost)
    }
  }

  /** The oldest exchanges and queues come first, so that a new one never takes the place of their links. */
  private *plansIn(vhost: VhostRecord): Iterable<LinkPlan> {
    const resources = [...vhost.exchanges.values(), ...vhost.queues.values()].filter(isFederated)
    const search = new UpstreamSearch(vhost)
    let count = 0
    for (const resource of resources.sort((a, b) => a.id - b.id)) {
      const policy = resource.policy as Policy
      const members = this.upstreams.get(policy) ?? search.upstreamsOf(policy)
      if (members?.length !== 0) this.federated.add(resource.name)
      if (members === undefined) {
        const reason = `finding the upstreams of policy '${policy.name}' and of those before it takes too long`
        return yield this.lastPlan(resource, { name: '', overrides: {} }, reason)
      }
      this.upstreams.set(policy, members)
      for (const member of members) {
        if (++count > this.linksMax) {
          const reason = `the vhost has the ${this.linksMax} federation links that links.max_per_vhost allows`
          return yield this.lastPlan(resource, member, reason)
        }
        yield this.planOf(resource, member)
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
      const declared = vhostsById.get(change.vhost)?.[kind].get(change.name)
      if (declared === undefined || !isFederated(declared)) return false
      return this.upstreams.get(declared.policy as Policy)?.length !== 0
    }
    // With its type, a queue can get another policy.
    return ['policySet', 'policyCleared', 'queueAltered'].includes(change.change)
  }

  private lastPlan(resource: RouteTarget, member: SetMember, reason: string): LinkPlan {
    const limitReached = `${reason}, so this link and the later ones do not run`
    return { ...this.planOf(resource, member), limitReached }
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

/** What links have declared for themselves is never federated, or a policy for all names would not end. */
function isFederated(resource: RouteTarget): boolean {
  if (resource.policy === undefined || !namesUpstreams(resource.policy)) return false
  if (fieldOf(resource.arguments, purposeArgument) !== undefined) return false
  return resource.kind === 'exchange' ? !resource.internal : resource.type !== 'stream'
}
