// Finds the policies that apply to a queue or exchange, and sets what follows from them.

import { outboxName, outboxSettings } from '../links/migration.ts'
import { fieldOf, textOf } from '../message/value.ts'
import type { Alteration, DeduplicationSettings } from '../queue-settings.ts'
import { deduplicationSettings, queueSettings } from './effective-settings.ts'
import type { PolicyDefinition } from './policy-keys.ts'
import { mergeDefinitions } from './policy-keys.ts'
import type { ExchangeRecord, QueueRecord, VhostRecord } from './records.ts'

/** The names that the policies of a vhost are matched against. */
export function* namesIn({ exchanges, queues }: VhostRecord): Generator<string> {
  yield* exchanges.keys()
  yield* queues.keys()
}

/** Tells the policies of its vhost that a queue or exchange has been declared (1) or deleted (-1). */
export function countForPolicies(
  { name, vhost }: QueueRecord | ExchangeRecord,
  change: 1 | -1,
): void {
  vhost.policies.countName(name, change)
  vhost.operatorPolicies.countName(name, change)
}

/**
 * Finds the policies that apply to a queue now. Returns true if its settings may have changed. `alteration` is
 * given if its arguments are new.
 */
export function assignQueuePolicies(
  queue: QueueRecord,
  alteration: Alteration | undefined = queue.settings.alteration,
): boolean {
  if (queue.name === outboxName) {
    queue.settings = outboxSettings
    return false
  }
  const { policies, operatorPolicies } = queue.vhost
  const policy = policies.forQueue(queue.name, queue.type)
  const operatorPolicy = operatorPolicies.forQueue(queue.name, queue.type)
  const areSame = policy === queue.policy && operatorPolicy === queue.operatorPolicy
  if (areSame && alteration === queue.settings.alteration) return false
  queue.policy = policy
  queue.operatorPolicy = operatorPolicy
  queue.settings = queueSettings(
    queue.arguments,
    queue.type,
    effectiveDefinition(queue),
    alteration,
  )
  return true
}

const delayedType = 'x-delayed-message'
const deduplicatingType = 'x-message-deduplication'

/**
 * Finds the policies that apply to an exchange now; none apply to the default exchange. Returns true if this
 * has changed whether the exchange delays messages, or how it finds duplicates.
 */
export function assignExchangePolicies(exchange: ExchangeRecord): boolean {
  const { name, vhost } = exchange
  exchange.policy = name === '' ? undefined : vhost.policies.forExchange(name)
  exchange.operatorPolicy = name === '' ? undefined : vhost.operatorPolicies.forExchange(name)
  const definition = effectiveDefinition(exchange)
  const byPolicy = definition['alternate-exchange']
  const alternate =
    textOf(fieldOf(exchange.arguments, 'alternate-exchange')) ??
    (typeof byPolicy === 'string' ? byPolicy : undefined)
  // As in RabbitMQ, the default exchange is no alternate: it would open every queue to the publishers of this one.
  exchange.alternate = alternate === '' ? undefined : alternate
  const delays = delaysByItself(exchange) || definition['delayed-message'] === true
  const before = exchange.deduplication
  exchange.deduplication = exchangeDeduplication(exchange, definition)
  const changed =
    delays !== exchange.delayed || JSON.stringify(before) !== JSON.stringify(exchange.deduplication)
  exchange.delayed = delays
  return changed
}

function exchangeDeduplication(
  exchange: ExchangeRecord,
  definition: PolicyDefinition,
): DeduplicationSettings | undefined {
  if (exchange.name === '') return undefined
  const byType = exchange.type === deduplicatingType
  return deduplicationSettings(
    exchange.arguments,
    byType ? { ...definition, 'message-deduplication': true } : definition,
  )
}

/** Whether an exchange delays messages by its type or arguments, whatever policies apply to it. */
export function delaysByItself(exchange: Pick<ExchangeRecord, 'type' | 'arguments'>): boolean {
  if (exchange.type === delayedType) return true
  return fieldOf(exchange.arguments, 'x-delayed-exchange')?.value === true
}

/** The merged definition of the policy and the operator policy that apply to a queue or exchange. */
export function effectiveDefinition(of: QueueRecord | ExchangeRecord): PolicyDefinition {
  return mergeDefinitions(of.policy?.definition, of.operatorPolicy?.definition)
}
