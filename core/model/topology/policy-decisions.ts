// Decides operators' commands on policies, runtime parameters and limits.

import type { CommandOf, CommandReplies, Limits } from '../../../shared/bus/commands.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { checkLinkParameter } from '../../../shared/links/parameters.ts'
import { anyOf, wrongValue } from '../../../shared/message/wrong-value.ts'
import { userLimitNames, vhostLimitNames } from '../../../shared/topology/limit-names.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import { effectiveDefinition } from '../../../shared/topology/policy-assignment.ts'
import type { PolicyDefinition } from '../../../shared/topology/policy-keys.ts'
import { checkPolicyValues, unknownKeys } from '../../../shared/topology/policy-keys.ts'
import { scopeProblems } from '../../../shared/topology/policy-scope.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Decision, RegistryContext } from './decision.ts'
import { answered, decided, refused, unchanged } from './decision.ts'
import { limitOf } from './limits.ts'
import { checkPolicyBudget } from './policy-budget.ts'
import { badRequest, noExchange, noQueue, noSuch } from './refusals.ts'

type ListName = 'listPolicies' | 'listParameters' | 'listVhostLimits' | 'listUserLimits'
type ItemOf<K extends ListName> = CommandReplies[K]['items'][number]

export function setPolicy(context: RegistryContext, op: CommandOf<'setPolicy'>): Decision {
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return refused(noSuch('vhost', op.vhost))
  const { name, pattern, definition, priority = 0, applyTo = 'all' } = op
  const operator = op.operator === true
  const problems = [
    ...scopeProblems(pattern, applyTo, priority),
    checkDefinition(definition, operator),
  ].filter((problem) => problem !== undefined)
  if (problems.length > 0) return refused(validationFailed(problems))
  const policy: Policy = {
    name,
    pattern: String(pattern),
    applyTo,
    priority: Number(priority),
    definition: definition as PolicyDefinition,
  }
  const tooCostly = checkPolicyBudget(context.settings, vhost, policiesOf(vhost, operator), policy)
  if (tooCostly !== undefined) return refused(validationFailed([tooCostly]))
  return decided([{ change: 'policySet', vhost: vhost.id, operator, policy }])
}

export function clearPolicy(context: RegistryContext, op: CommandOf<'clearPolicy'>): Decision {
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return refused(noSuch('vhost', op.vhost))
  const operator = op.operator === true
  const { name } = op
  if (policiesOf(vhost, operator).get(name) === undefined) return refused(noParameter())
  return decided([{ change: 'policyCleared', vhost: vhost.id, operator, name }])
}

export function listPolicies(
  context: RegistryContext,
  op: CommandOf<'listPolicies'>,
): Decision<CommandReplies['listPolicies']> {
  const items: ItemOf<'listPolicies'>[] = []
  for (const vhost of vhostsOf(context, op.vhost)) {
    const policies = policiesOf(vhost, op.operator === true).list()
    policies.sort((a, b) => b.priority - a.priority || (a.name < b.name ? -1 : 1))
    for (const { name, pattern, applyTo, definition, priority } of policies) {
      items.push({ vhost: vhost.name, name, pattern, 'apply-to': applyTo, definition, priority })
    }
  }
  return answered({ items })
}

export function effectivePolicy(
  context: RegistryContext,
  op: CommandOf<'effectivePolicy'>,
): Decision<CommandReplies['effectivePolicy']> {
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return refused(noSuch('vhost', op.vhost))
  const of = 'queue' in op ? vhost.queues.get(op.queue) : vhost.exchanges.get(op.exchange)
  if (of === undefined) {
    return refused(
      'queue' in op ? noQueue(op.queue, vhost.name) : noExchange(op.exchange, vhost.name),
    )
  }
  return answered({
    policy: of.policy?.name,
    operatorPolicy: of.operatorPolicy?.name,
    definition: effectiveDefinition(of),
  })
}

/** RabbitMQ's names for policies, which have commands of their own. */
const policyComponents = ['policy', 'operator_policy']

export function setParameter(context: RegistryContext, op: CommandOf<'setParameter'>): Decision {
  const { component, name, value } = op
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return refused(noSuch('vhost', op.vhost))
  if (policyComponents.includes(component)) {
    return refused(badRequest('policies may not be set using this method'))
  }
  if (component === 'vhost-limits') {
    if (!isObject(value))
      return refused(validationFailed([wrongValue('the value', 'an object with limits', value)]))
    return setVhostLimits(context, {
      op: 'setVhostLimits',
      vhost: op.vhost,
      limits: value,
      replace: true,
    })
  }
  const problem =
    checkLinkParameter(component, value, vhost.name).problem ??
    checkParameterCount(context, vhost, op)
  if (problem !== undefined) return refused(validationFailed([problem]))
  return decided([{ change: 'parameterSet', vhost: vhost.id, component, name, value }])
}

function checkParameterCount(
  { settings }: RegistryContext,
  { parameters }: VhostRecord,
  { component, name }: CommandOf<'setParameter'>,
): string | undefined {
  const max = settings.parameterCountMax
  if (max === undefined || parameters.get(component)?.has(name)) return undefined
  const count = [...parameters.values()].reduce((sum, { size }) => sum + size, 0)
  if (count < max) return undefined
  return `the vhost has ${count} runtime parameters, and the setting links.max_per_vhost allows no more`
}

export function clearParameter(
  context: RegistryContext,
  op: CommandOf<'clearParameter'>,
): Decision {
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return refused(noSuch('vhost', op.vhost))
  const { component, name } = op
  if (policyComponents.includes(component)) {
    return refused(badRequest('policies may not be cleared using this method'))
  }
  if (component === 'vhost-limits') {
    return setVhostLimits(context, { op: 'setVhostLimits', vhost: op.vhost, limits: {} })
  }
  if (vhost.parameters.get(component)?.has(name) !== true) return refused(noParameter())
  return decided([{ change: 'parameterCleared', vhost: vhost.id, component, name }])
}

export function listParameters(
  context: RegistryContext,
  op: CommandOf<'listParameters'>,
): Decision<CommandReplies['listParameters']> {
  const items: ItemOf<'listParameters'>[] = []
  for (const vhost of vhostsOf(context, op.vhost)) {
    for (const [component, parameters] of vhost.parameters) {
      if (op.component !== undefined && component !== op.component) continue
      for (const [name, value] of parameters) {
        items.push({ vhost: vhost.name, component, name, value })
      }
    }
  }
  return answered({ items })
}

export function setGlobalParameter(
  _context: RegistryContext,
  op: CommandOf<'setGlobalParameter'>,
): Decision {
  const { name, value } = op
  return decided([{ change: 'parameterSet', vhost: undefined, component: '', name, value }])
}

export function clearGlobalParameter(
  context: RegistryContext,
  op: CommandOf<'clearGlobalParameter'>,
): Decision {
  const { name } = op
  if (!context.topology.globalParameters.has(name)) return refused(noParameter())
  return decided([{ change: 'parameterCleared', vhost: undefined, component: '', name }])
}

export function listGlobalParameters(
  context: RegistryContext,
): Decision<CommandReplies['listGlobalParameters']> {
  const items = [...context.topology.globalParameters].map(([name, value]) => ({ name, value }))
  return answered({ items })
}

export function setVhostLimits(
  context: RegistryContext,
  op: CommandOf<'setVhostLimits'>,
): Decision {
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) return refused(noSuch('vhost', op.vhost))
  const problem = checkLimits(op.limits, vhostLimitNames)
  if (problem !== undefined) return refused(validationFailed([problem]))
  const limits = limitsAfter(op, vhost.limits)
  const queuesBy = (given: Limits): number =>
    limitOf(given, 'max-queues') ?? Number.POSITIVE_INFINITY
  if (op.ifMoreQueues === true && queuesBy(limits) <= queuesBy(vhost.limits)) return unchanged()
  return decided([{ change: 'vhostLimitsSet', vhost: vhost.id, limits }])
}

export function setUserLimits(context: RegistryContext, op: CommandOf<'setUserLimits'>): Decision {
  const user = context.topology.users.get(op.user)
  if (user === undefined) return refused(noSuch('user', op.user))
  const problem = checkLimits(op.limits, userLimitNames)
  if (problem !== undefined) return refused(badRequest(problem))
  const limits = limitsAfter(op, user.limits)
  return decided([{ change: 'userLimitsSet', user: user.name, limits }])
}

export function listVhostLimits(
  context: RegistryContext,
  op: CommandOf<'listVhostLimits'>,
): Decision<CommandReplies['listVhostLimits']> {
  const items: ItemOf<'listVhostLimits'>[] = []
  for (const { name, limits } of vhostsOf(context, op.vhost)) {
    if (Object.keys(limits).length > 0) items.push({ vhost: name, value: limits })
  }
  return answered({ items })
}

export function listUserLimits(
  context: RegistryContext,
  op: CommandOf<'listUserLimits'>,
): Decision<CommandReplies['listUserLimits']> {
  const items: ItemOf<'listUserLimits'>[] = []
  for (const { name, limits } of context.topology.users.values()) {
    if (op.user !== undefined && op.user !== name) continue
    if (Object.keys(limits).length > 0) items.push({ user: name, value: limits })
  }
  return answered({ items })
}

function checkDefinition(value: unknown, operator: boolean): string | undefined {
  if (!isObject(value)) return wrongValue('the definition', 'an object with settings', value)
  const definition = value as PolicyDefinition
  if (Object.keys(definition).length === 0)
    return 'the definition is empty: it needs at least one setting'
  const unknown = unknownKeys(definition, operator)
  const known = Object.entries(definition).filter(([name]) => !unknown.includes(name))
  const wrong = checkPolicyValues(Object.fromEntries(known))
  if (unknown.length === 0) return wrong
  const absent = `${operator ? 'operator policies' : 'policies'} have no setting ${anyOf(unknown)}`
  return wrong === undefined ? absent : `${wrong}; ${absent}`
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function checkLimits(
  limits: Readonly<Record<string, unknown>>,
  names: readonly string[],
): string | undefined {
  for (const name of names) {
    const value = limits[name]
    if (value === undefined) continue
    const isRate = name === 'max-publish-rate'
    if (!(isRate ? Number.isFinite(value) : Number.isSafeInteger(value)))
      return wrongValue(`the limit ${name}`, isRate ? 'a number' : 'a whole number', value)
  }
  const unknown = Object.keys(limits).filter((name) => !names.includes(name))
  if (unknown.length === 0) return undefined
  return `there is no limit ${anyOf(unknown)}: choose ${anyOf(names)}`
}

/** A negative value stays, since tools such as Ansible read back what they have set. */
function limitsAfter(op: CommandOf<'setVhostLimits' | 'setUserLimits'>, before: Limits): Limits {
  if (op.clear !== undefined)
    return Object.fromEntries(Object.entries(before).filter(([name]) => name !== op.clear))
  const kept = op.replace || Object.keys(op.limits).length === 0 ? {} : before
  return { ...kept, ...(op.limits as Limits) }
}

function policiesOf(vhost: VhostRecord, operator: boolean): VhostRecord['policies'] {
  return operator ? vhost.operatorPolicies : vhost.policies
}

function* vhostsOf(context: RegistryContext, name: string | undefined): Generator<VhostRecord> {
  for (const vhost of context.topology.vhosts.values()) {
    if (name === undefined || vhost.name === name) yield vhost
  }
}

function validationFailed(problems: readonly string[]): Refusal {
  return badRequest(`Validation failed\n\n${problems.map((problem) => `${problem}\n`).join('')}`)
}

function noParameter(): Refusal {
  return { scope: 'channel', code: 404, reason: 'notFound', text: 'Parameter does not exist' }
}
