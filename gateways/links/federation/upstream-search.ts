// Finds the upstreams that the policies of a vhost name. The links of all vhosts wait meanwhile, so the work is limited.

import type { SetMember } from '../../../shared/links/upstream.ts'
import { membersOf } from '../../../shared/links/upstream.ts'
import { compilePattern } from '../../../shared/topology/name-matcher.ts'
import { patternCost } from '../../../shared/topology/pattern-cost.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import { federationKeys } from '../../../shared/topology/policy-keys.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'

/** These are the steps of shared/topology/regex-program.ts. So many take at most about half a second. */
const stepsMax = 5_000_000
const compileStepsPerCharacter = 50

export function namesUpstreams({ definition }: Policy): boolean {
  return federationKeys.some((key) => definition[key] !== undefined)
}

export class UpstreamSearch {
  private readonly parameters: VhostRecord['parameters']
  private readonly upstreams: ReadonlyMap<string, unknown>
  private steps = 0

  constructor({ parameters }: VhostRecord) {
    this.parameters = parameters
    this.upstreams = parameters.get('federation-upstream') ?? new Map()
  }

  /** Returns undefined if this and the earlier searches have taken too many steps. */
  upstreamsOf({ definition }: Policy): SetMember[] | undefined {
    const set = definition['federation-upstream-set']
    const pattern = definition['federation-upstream-pattern']
    const one = definition['federation-upstream']
    let members: SetMember[] = []
    if (set === 'all') members = [...this.upstreams.keys()].map(withoutOverrides)
    else if (typeof set === 'string')
      members = membersOf(this.parameters.get('federation-upstream-set')?.get(set)) ?? []
    else if (typeof pattern === 'string')
      members = this.namesMatching(pattern).map(withoutOverrides)
    else if (typeof one === 'string') members = [withoutOverrides(one)]
    this.steps += members.length
    return this.steps > stepsMax
      ? undefined
      : members.filter(({ name }) => this.upstreams.has(name))
  }

  private namesMatching(pattern: string): string[] {
    const matcher = compilePattern(pattern)
    if ('problem' in matcher) return []
    this.steps += compileStepsPerCharacter * patternCost(pattern)
    const names: string[] = []
    for (const name of this.upstreams.keys()) {
      this.steps += matcher.stepsFor(name)
      if (this.steps > stepsMax) break
      if (matcher.test(name)) names.push(name)
    }
    return names
  }
}

function withoutOverrides(name: string): SetMember {
  return { name, overrides: {} }
}
