// A copy of the shards' topology on a gateway thread. The registry sends everything that is declared, in
// parts (`onPart`), and also every new change at once (`onChanges`). So before the last part has come, a
// change can be about something that is not known here yet, and a part can repeat what a change has said.

import { noBindingTables } from './no-binding-tables.ts'
import type { VhostRecord } from './records.ts'
import type { TopologyEffect } from './topology.ts'
import { bindingIdentity, Topology } from './topology.ts'
import type { BindingChange, TopologyChange } from './topology-change.ts'

export class TopologyMirror {
  readonly topology: Topology
  /** Whether all parts have come. */
  isWhole: boolean

  /** `topology` has to be empty. */
  constructor(topology: Topology = new Topology(noBindingTables, { isCopy: true })) {
    this.topology = topology
    this.isWhole = false
  }

  /** Applies the next part. An empty one means that there are no more. */
  onPart(changes: readonly TopologyChange[]): void {
    if (changes.length === 0) this.isWhole = true
    for (const change of changes) if (this.isNews(change)) this.topology.apply(change)
  }

  /** Applies new changes, and returns their effects. */
  onChanges(changes: readonly TopologyChange[]): readonly TopologyEffect[] {
    const effects: TopologyEffect[] = []
    for (const change of changes) {
      if (!this.isWhole && !this.isNews(change)) continue
      for (const effect of this.topology.apply(change)) effects.push(effect)
    }
    return effects
  }

  /** Whether a change can be applied: what it is about is known here, and the change itself is not. */
  private isNews(change: TopologyChange): boolean {
    const { users, vhostsById } = this.topology
    switch (change.change) {
      case 'vhostAdded':
        return !vhostsById.has(change.id)
      case 'vhostChanged':
      case 'vhostTraced':
      case 'vhostDeleted':
        return vhostsById.has(change.id)
      case 'exchangeDeclared':
        return vhostsById.get(change.vhost)?.exchanges.has(change.name) === false
      case 'exchangeDeleted':
        return vhostsById.get(change.vhost)?.exchanges.has(change.name) === true
      case 'queueDeclared':
        return vhostsById.get(change.vhost)?.queues.has(change.name) === false
      case 'queueDeleted':
      case 'queueAltered':
      case 'queuePaused':
        return vhostsById.get(change.vhost)?.queues.has(change.name) === true
      case 'bound':
        return this.isBound(change) === false
      case 'unbound':
        return this.isBound(change) === true
      case 'policySet':
      case 'policyCleared':
      case 'vhostLimitsSet':
        return vhostsById.has(change.vhost)
      case 'parameterSet':
      case 'parameterCleared':
        return change.vhost === undefined || vhostsById.has(change.vhost)
      case 'userSet':
        return true
      case 'userDeleted':
        return users.has(change.name)
      default:
        return users.has(change.user)
    }
  }

  /** Whether a binding is known here; undefined: its source or destination is not. */
  private isBound(change: BindingChange): boolean | undefined {
    const vhost: VhostRecord | undefined = this.topology.vhostsById.get(change.vhost)
    const source = vhost?.exchanges.get(change.source)
    const { destination, destinationKind } = change
    const isKnown =
      destinationKind === 'queue'
        ? vhost?.queues.has(destination)
        : vhost?.exchanges.has(destination)
    if (source === undefined || isKnown !== true) return undefined
    return source.outbound.has(bindingIdentity(change))
  }
}
