// Finds the auto-delete exchanges that are deleted because they lose their last binding.

import type { BindingRecord, ExchangeRecord } from '../../../shared/topology/records.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'

/**
 * Returns the deletions that follow when `bindings` are removed, in order. With an exchange, the bindings to
 * it are removed as well, so another auto-delete exchange can lose its last binding. `going` are exchanges
 * that are deleted anyway.
 */
export function exchangesLeftUnused(
  bindings: Iterable<BindingRecord>,
  going: Iterable<ExchangeRecord> = [],
): TopologyChange[] {
  const changes: TopologyChange[] = []
  const gone = new Set<ExchangeRecord>(going)
  const lost = new Map<ExchangeRecord, Set<BindingRecord>>()
  const work = [...bindings]
  for (let i = 0; i < work.length; i++) {
    const binding = work[i] as BindingRecord
    const source = binding.source
    if (!source.autoDelete || gone.has(source)) continue
    const ofSource = lost.get(source) ?? new Set()
    lost.set(source, ofSource.add(binding))
    if (ofSource.size < source.outbound.size) continue
    gone.add(source)
    changes.push({ change: 'exchangeDeleted', vhost: source.vhost.id, name: source.name })
    for (const inbound of source.inbound) work.push(inbound)
  }
  return changes
}
