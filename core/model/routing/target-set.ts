// The different targets of one binding key. Several bindings can lead to the same target and differ only in
// their arguments, so the set counts the bindings of each one.

import type { RouteTarget, TargetSink } from '../../../shared/topology/records.ts'

// Up to this size, it is faster to search the array than a map.
const SCAN_MAX = 16

export class TargetSet<T = RouteTarget> {
  /** The targets, each one once, in any order. */
  items: T[] = []
  #counts: number[] = []
  #places: Map<T, number> | undefined = undefined

  add(target: T): void {
    const at = this.#placeOf(target)
    if (at >= 0) {
      this.#counts[at] = (this.#counts[at] as number) + 1
      return
    }
    if (this.items.length === 0 && this.#places === undefined) {
      // Most keys have one target. An array that grows would have room for 16 more at once.
      this.items = [target]
      this.#counts = [1]
      return
    }
    this.items.push(target)
    this.#counts.push(1)
    if (this.#places !== undefined) this.#places.set(target, this.items.length - 1)
    else if (this.items.length > SCAN_MAX) this.#index()
  }

  remove(target: T): void {
    const at = this.#placeOf(target)
    if (at < 0) return
    const left = (this.#counts[at] as number) - 1
    this.#counts[at] = left
    if (left > 0) return
    const last = this.items.pop() as T
    const lastCount = this.#counts.pop() as number
    this.#places?.delete(target)
    if (last === target) return
    this.items[at] = last
    this.#counts[at] = lastCount
    this.#places?.set(last, at)
  }

  /** Appends all targets to `out`. */
  collect(out: TargetSink<T>): void {
    const items = this.items
    for (let i = 0; i < items.length; i++) out.push(items[i] as T)
  }

  #placeOf(target: T): number {
    if (this.#places !== undefined) return this.#places.get(target) ?? -1
    return this.items.indexOf(target)
  }

  #index(): void {
    this.#places = new Map()
    for (let i = 0; i < this.items.length; i++) this.#places.set(this.items[i] as T, i)
  }
}
