// Checks the conditions of operators' commands: see shared/bus/command-conditions.ts.

import type { Refusal } from '../../../shared/errors.ts'
import { lockoutBy } from '../../../shared/topology/lockout.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { RegistryContext } from './decision.ts'
import { conditionFailed } from './refusals.ts'
import type { RegistryOp } from './registry-op.ts'

/** Refuses a command if what it sets is there, or is not, against its expectation. */
export function checkExpectation(topology: Topology, op: RegistryOp): Refusal | undefined {
  if (!('expects' in op) || op.expects === undefined) return undefined
  const subject = subjectOf(topology, op)
  if (subject === undefined || subject.isThere === (op.expects === 'present')) return undefined
  return conditionFailed(
    subject.isThere
      ? `${subject.called} exists already, and was left as it is`
      : `${subject.called} does not exist: it may have been deleted meanwhile`,
  )
}

interface Subject {
  readonly called: string
  readonly isThere: boolean
}

/** What a command sets; undefined for one that takes no expectation. */
function subjectOf(topology: Topology, op: RegistryOp): Subject | undefined {
  const { globalParameters, users, vhosts } = topology
  switch (op.op) {
    case 'addVhost':
    case 'changeVhost':
      return subject(`the virtual host '${op.name}'`, vhosts.has(op.name))
    case 'addUser':
      return subject(`the user '${op.name}'`, users.has(op.name))
    case 'setAdditionalPassword':
      return subject(
        `the password '${op.name}' of user '${op.user}'`,
        users.get(op.user)?.additionalPasswords?.some(({ name }) => name === op.name),
      )
    case 'setPermissions':
      return subject(
        `the permission of user '${op.user}' in '${op.vhost}'`,
        users.get(op.user)?.permissions.has(op.vhost),
      )
    case 'setTopicPermissions':
      return subject(
        `the topic permission of user '${op.user}' for '${op.exchange}' in '${op.vhost}'`,
        users.get(op.user)?.topicPermissions.get(op.vhost)?.has(op.exchange),
      )
    case 'setPolicy': {
      const policies = vhosts.get(op.vhost)?.[op.operator ? 'operatorPolicies' : 'policies']
      const kind = op.operator ? 'operator policy' : 'policy'
      return subject(`the ${kind} '${op.name}'`, policies?.get(op.name) !== undefined)
    }
    case 'setParameter': {
      const vhost = vhosts.get(op.vhost)
      const isThere =
        op.component === 'vhost-limits'
          ? Object.keys(vhost?.limits ?? {}).length > 0
          : vhost?.parameters.get(op.component)?.has(op.name)
      return subject(`the ${op.component} '${op.name}'`, isThere)
    }
    case 'setGlobalParameter':
      return subject(`the global parameter '${op.name}'`, globalParameters.has(op.name))
    case 'setVhostLimits':
      return limitsOf(op.vhost, vhosts.get(op.vhost)?.limits, op.limits)
    case 'setUserLimits':
      return limitsOf(op.user, users.get(op.user)?.limits, op.limits)
    default:
      return undefined
  }
}

function subject(called: string, isThere = false): Subject {
  return { called, isThere }
}

function limitsOf(owner: string, before: object | undefined, set: object): Subject {
  const names = Object.keys(set)
  const isThere = names.some((name) => Object.hasOwn(before ?? {}, name))
  return subject(`the limit ${names.join(', ')} of '${owner}'`, isThere)
}

/** Refuses the changes of a command that keeps an administrator, if they would leave none who can log in. */
export function checkAdministratorStays(
  context: RegistryContext,
  op: RegistryOp,
  changes: readonly TopologyChange[],
): Refusal | undefined {
  const guard = 'keepsAdministrator' in op ? op.keepsAdministrator : undefined
  const [change] = changes
  if (guard === undefined || (change?.change !== 'userSet' && change?.change !== 'userDeleted'))
    return undefined
  const { users } = context.topology
  const before = users.get(change.name)
  if (before === undefined) return undefined
  const after = change.change === 'userSet' ? change : undefined
  const { loopbackUsers } = context.settings
  const problem = lockoutBy({ before, after, users: users.values() }, guard, loopbackUsers)
  return problem === undefined ? undefined : conditionFailed(problem)
}
