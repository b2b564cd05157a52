// Each shard compiles all policies and matches them against all queues and exchanges when it starts, and a change of
// one policy can take as much. Nothing else runs on it meanwhile. So the policies of a vhost have a budget of steps
// (see shared/topology/regex-program.ts), which grows with its queues and exchanges.

import type { Refusal } from '../../../shared/errors.ts'
import { resourceText } from '../../../shared/errors.ts'
import type { PolicySet } from '../../../shared/topology/policies.ts'
import { namesIn } from '../../../shared/topology/policy-assignment.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { RegistrySettings } from './decision.ts'
import { limitReached } from './refusals.ts'

/** Even an empty vhost has the budget of so many names. */
const freeNames = 2500

/** Returns the problem if the policy `name` cannot get this pattern. A cheaper pattern than before is always allowed. */
export function checkPolicyBudget(
  settings: RegistrySettings,
  vhost: VhostRecord,
  policies: PolicySet,
  { name, pattern }: { readonly name: string; readonly pattern: string },
): string | undefined {
  const { policyStepsPerName } = settings
  if (policyStepsPerName === undefined || policies.get(name)?.pattern === pattern) return undefined
  const allowed = policies.stepsOf(name) + Math.max(0, stepsLeft(vhost, policyStepsPerName))
  if (policies.stepsOfPattern(pattern, namesIn(vhost), allowed) <= allowed) return undefined
  return `${overBudget(vhost)}, so this pattern is refused: use fewer or simpler patterns, or raise that setting`
}

/** Refuses (406) a new queue or exchange if its name takes more steps than it adds to the budget and than are left. */
export function checkNameBudget(
  settings: RegistrySettings,
  vhost: VhostRecord,
  kind: 'queue' | 'exchange',
  name: string,
): Refusal | undefined {
  const { policyStepsPerName } = settings
  if (policyStepsPerName === undefined) return undefined
  const allowed = policyStepsPerName + Math.max(0, stepsLeft(vhost, policyStepsPerName))
  const rest = allowed - vhost.policies.stepsFor(name, allowed)
  if (vhost.operatorPolicies.stepsFor(name, rest) <= rest) return undefined
  // The name comes last, since AMQP cuts off a long text.
  return limitReached(`${overBudget(vhost)}, so ${resourceText(kind, name, vhost.name)} is refused`)
}

function stepsLeft(vhost: VhostRecord, stepsPerName: number): number {
  const budget = stepsPerName * (freeNames + vhost.queues.size + vhost.exchanges.size)
  return budget - vhost.policies.steps - vhost.operatorPolicies.steps
}

/** This names the costliest policy, if that takes more than a tenth of all steps. */
function overBudget({ operatorPolicies, policies }: VhostRecord): string {
  let most = (policies.steps + operatorPolicies.steps) / 10
  let costliest = ''
  for (const set of [policies, operatorPolicies]) {
    for (const { name } of set.list()) {
      if (set.stepsOf(name) <= most) continue
      most = set.stepsOf(name)
      costliest = ` (the costliest so far is ${set === policies ? '' : 'operator '}policy '${name}')`
    }
  }
  return `the policies of the vhost would take longer to match than policy_steps_per_name allows${costliest}`
}
