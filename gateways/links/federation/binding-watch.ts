// Tells the links of an exchange when its bindings have changed.

import type { ExchangeRecord } from '../../../shared/topology/records.ts'

interface Watched {
  readonly listeners: Set<() => void>
  bindingCount: number
}

export class BindingWatch {
  private readonly watched: Map<ExchangeRecord, Watched> = new Map()

  add(exchange: ExchangeRecord, listener: () => void): void {
    if (!this.watched.has(exchange)) {
      this.watched.set(exchange, { listeners: new Set(), bindingCount: exchange.outbound.size })
    }
    this.watched.get(exchange)?.listeners.add(listener)
  }

  remove(exchange: ExchangeRecord, listener: () => void): void {
    const listeners = this.watched.get(exchange)?.listeners
    listeners?.delete(listener)
    if (listeners?.size === 0) this.watched.delete(exchange)
  }

  onChanged(exchange: ExchangeRecord | undefined): void {
    const watched = exchange && this.watched.get(exchange)
    if (exchange === undefined || watched === undefined) return
    watched.bindingCount = exchange.outbound.size
    for (const listener of watched.listeners) listener()
  }

  /** The bindings to a deleted queue or exchange go without a change of their own. */
  onDestinationDeleted(): void {
    for (const [exchange, { bindingCount }] of this.watched) {
      if (exchange.outbound.size !== bindingCount) this.onChanged(exchange)
    }
  }
}
