// Policies ask for federation from an upstream that is not defined, so no link brings their messages.

import { isMigrating } from '../../../shared/links/migration.ts'
import { membersOf } from '../../../shared/links/upstream.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { worst } from './worst.ts'

/** A policy does not know when it was set. */
const firstSeen = new WeakMap<Policy, number>()

export function findUnknownUpstreams({ api, now }: Watch): readonly Problem[] {
  const problems: Problem[] = []
  for (const vhost of api.topology.vhosts.values()) {
    // Its upstreams are still on the old broker.
    if (isMigrating(api.topology.globalParameters, vhost.name)) continue
    for (const policy of vhost.policies.list()) {
      const missing = missingFor(policy, vhost)
      if (missing === undefined) firstSeen.delete(policy)
      else problems.push(problemOf(policy, vhost, missing, firstSeen.getOrInsert(policy, now)))
    }
  }
  return worst(
    problems,
    ({ since }) => -since,
    ({ object }) => object.vhost,
  )
}

/** A set comes before a pattern, and that before a name, as when links are planned. */
function missingFor({ definition }: Policy, { parameters }: VhostRecord): string | undefined {
  const upstreams = parameters.get('federation-upstream') ?? new Map<string, unknown>()
  const set = definition['federation-upstream-set']
  const one = definition['federation-upstream']
  if (set === 'all') return upstreams.size === 0 ? 'all upstreams, but there is none' : undefined
  if (typeof set === 'string') {
    const members = membersOf(parameters.get('federation-upstream-set')?.get(set))
    if (members === undefined) return `the upstream set '${set}', which does not exist`
    const unknown = members.find(({ name }) => !upstreams.has(name))
    return unknown && `the upstream set '${set}', whose upstream '${unknown.name}' does not exist`
  }
  if (typeof one !== 'string' || 'federation-upstream-pattern' in definition) return undefined
  return upstreams.has(one) ? undefined : `the upstream '${one}', which does not exist`
}

function problemOf(policy: Policy, vhost: VhostRecord, missing: string, since: number): Problem {
  const link = { type: 'link', kind: 'federation', vhost: vhost.name } as const
  return {
    code: 'unknown_upstream',
    severity: 'warning',
    text: `Policy '${policy.name}' in vhost '${vhost.name}' names ${missing}. No messages come from there.`,
    object: { ...link, name: `policy '${policy.name}'` },
    since,
    remedy: { text: 'Correct the name, or define it: see warren list_parameters.' },
    withoutDetails: {
      text: 'A policy names a federation upstream that does not exist. No messages come from there.',
      object: { ...link, name: '' },
      remedy: { text: 'Ask an administrator, who can see which one it is.' },
    },
  }
}
