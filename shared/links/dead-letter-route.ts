// Whether a queue would keep a message that a link rejects. Gateways have no binding tables, so this reads the
// bindings one by one. It is asked only when a webhook is defined, or gives up on a message.

import { sameFieldValue } from '../message/field-equality.ts'
import type { FieldTable } from '../message/value.ts'
import { fieldOf, textOf } from '../message/value.ts'
import { queueSettings } from '../topology/effective-settings.ts'
import { mergeDefinitions } from '../topology/policy-keys.ts'
import type { BindingRecord, ExchangeRecord, VhostRecord } from '../topology/records.ts'
import type { QueueEnd } from './shovel.ts'

export interface DeadLetter {
  /** Undefined if it is not known yet, and so for `headers`. Any binding may match then. */
  readonly routingKey?: string | undefined
  readonly headers?: FieldTable | undefined
}

/** Why a message that is rejected at this source would be lost; undefined if a queue would get it. */
export function deadLetterGap(
  vhost: VhostRecord | undefined,
  { queue: name = '', queueArguments }: QueueEnd,
  letter: DeadLetter = {},
): string | undefined {
  if (vhost === undefined) return 'the vhost of its source does not exist'
  const queue = vhost.queues.get(name)
  const type =
    queue?.type ?? textOf(fieldOf(queueArguments, 'x-queue-type')) ?? vhost.defaultQueueType
  if (type === 'stream') return `'${name}' is a stream, which has no dead letters`
  const kind = type === 'quorum' ? type : 'classic'
  const policies = mergeDefinitions(
    vhost.policies.forQueue(name, kind)?.definition,
    vhost.operatorPolicies.forQueue(name, kind)?.definition,
  )
  const { deadLetterExchange, deadLetterRoutingKey: routingKey = letter.routingKey } =
    queue?.settings ?? queueSettings(queueArguments, kind, policies)
  if (deadLetterExchange === undefined) return `queue '${name}' has no dead-letter exchange`
  const exchange = vhost.exchanges.get(deadLetterExchange)
  if (exchange === undefined)
    return `the dead-letter exchange '${deadLetterExchange}' of queue '${name}' does not exist`
  if (reachesQueue(exchange, { ...letter, routingKey })) return undefined
  return `the dead-letter exchange '${deadLetterExchange}' of queue '${name}' routes them to no queue`
}

function reachesQueue(first: ExchangeRecord, letter: DeadLetter): boolean {
  const { exchanges, queues } = first.vhost
  if (first.name === '') return letter.routingKey === undefined || queues.has(letter.routingKey)
  const reached = new Set([first])
  for (const exchange of reached) {
    const matching = [...exchange.outbound.values()].filter((each) => matches(each, letter))
    for (const { destination } of matching) {
      if (destination.kind === 'queue') return true
      reached.add(destination)
    }
    const alternate = exchange.alternate && exchanges.get(exchange.alternate)
    if (matching.length === 0 && alternate) reached.add(alternate)
  }
  return false
}

/** Exchanges of other types take all their bindings, or choose one. */
function matches(binding: BindingRecord, { headers, routingKey }: DeadLetter): boolean {
  const { source } = binding
  const type = textOf(fieldOf(source.arguments, 'x-delayed-type')) ?? source.type
  if (type === 'headers') return headers === undefined || hasHeaders(headers, binding.arguments)
  if (routingKey === undefined) return true
  if (type === 'topic') return fitsTopic(routingKey, binding.routingKey)
  return type !== 'direct' || routingKey === binding.routingKey
}

function fitsTopic(routingKey: string, bindingKey: string): boolean {
  const words = routingKey === '' ? [] : routingKey.split('.')
  // How many words the binding key can have used up so far, in rising order.
  let counts = [0]
  for (const part of bindingKey === '' ? [] : bindingKey.split('.')) {
    const [least = Number.POSITIVE_INFINITY] = counts
    counts =
      part === '#'
        ? [...words.keys(), words.length].filter((count) => count >= least)
        : counts.filter((count) => part === '*' || part === words[count]).map((count) => count + 1)
  }
  return counts.includes(words.length)
}

function hasHeaders(headers: FieldTable, wanted: FieldTable): boolean {
  const mode = textOf(fieldOf(wanted, 'x-match')) ?? 'all'
  const found = wanted
    .filter(([name]) => name !== 'x-match' && (mode.endsWith('-with-x') || !name.startsWith('x-')))
    .map(([name, value]) => {
      const header = fieldOf(headers, name)
      return header !== undefined && (value.type === 'V' || sameFieldValue(header, value))
    })
  return mode.startsWith('any') ? found.includes(true) : !found.includes(false)
}
