// Finds out which bindings have led a message to a target. Binding tables tell only the target, so the bindings in
// question get a table of their own, in which each leads to another stand-in for it.

import type { MatchedBinding, TriedHead } from '../../../../shared/bus/route-commands.ts'
import { furtherKeysOf } from '../../../../shared/message/further-keys.ts'
import type {
  BindingRecord,
  BindingTable,
  ExchangeRecord,
  MessageFacts,
  RouteTarget,
} from '../../../../shared/topology/records.ts'
import { bindingTables } from '../../../model/routing/binding-tables.ts'

/** Those of the `candidates`, which all lead from `exchange` to the same target, that match the message. */
export function matchedBindings(
  exchange: ExchangeRecord,
  candidates: readonly BindingRecord[],
  head: TriedHead,
  facts: MessageFacts,
): MatchedBinding[] {
  const table = bindingTables.forExchange(exchange.type, exchange.arguments)
  const unmatched = new Map<RouteTarget, BindingRecord>()
  for (const binding of candidates) {
    const destination = { ...binding.destination }
    unmatched.set(destination, binding)
    table.add({ ...binding, destination })
  }
  const matched: MatchedBinding[] = []
  for (const [index, key] of keysOf(head).entries()) {
    if (unmatched.size === 0 || (index > 0 && !table.matchesEveryKey)) break
    for (const standIn of targetsByKey(table, key, facts)) {
      const binding = unmatched.get(standIn)
      if (binding !== undefined) matched.push(toldBinding(binding, index > 0 ? key : undefined))
      unmatched.delete(standIn)
    }
  }
  return matched
}

/** What a table finds for one key alone. */
export function targetsByKey(table: BindingTable, key: string, facts: MessageFacts): RouteTarget[] {
  const bytes = Buffer.from(key)
  const found: RouteTarget[] = []
  const range = { keyStart: 0, keyEnd: bytes.length, topicStart: 0, topicEnd: 0 }
  table.match({ bytes, ...range, facts, random: () => 0, steps: 0 }, found)
  return found
}

export function toldBinding(binding: BindingRecord, furtherKey?: string): MatchedBinding {
  return { routingKey: binding.routingKey, arguments: binding.arguments, furtherKey }
}

/** The routing key, and then those from CC and BCC. */
export function keysOf({ bytes, exchangeAndKeySize, extraSize }: TriedHead): readonly string[] {
  const key = Buffer.from(bytes.subarray(2 + (bytes[0] as number), exchangeAndKeySize)).toString()
  return [key, ...furtherKeysOf(bytes, exchangeAndKeySize, extraSize)]
}
