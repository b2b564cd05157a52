/** Nobody reads more problems of one kind. */
const countMax = 100
/** The limit for all tenants together. */
const totalMax = 1000

/** A vhost or a user. Undefined stands for the node. */
type Tenant = string | undefined

/**
 * Of many items, those with the highest numbers: as many as anybody would read. Each tenant has a share,
 * since a reader may see only its own.
 */
export class Worst<T> {
  private readonly numberOf: (item: T) => number
  private readonly tenantOf: (item: T) => Tenant
  private readonly byTenant: Map<Tenant, T[]>

  constructor(numberOf: (item: T) => number, tenantOf: (item: T) => Tenant) {
    this.numberOf = numberOf
    this.tenantOf = tenantOf
    this.byTenant = new Map()
  }

  add(item: T): void {
    const items = this.byTenant.getOrInsertComputed(this.tenantOf(item), () => [])
    if (items.push(item) === 2 * countMax) this.sort(items).length = countMax
  }

  /** The highest number first. */
  inOrder(): T[] {
    // The worst item of every tenant is taken before the second worst of any.
    const byRank = Array.from({ length: countMax }, (): T[] => [])
    for (const items of this.byTenant.values()) {
      for (const [rank, item] of this.sort(items).entries()) byRank[rank]?.push(item)
    }
    return this.sort(byRank.flatMap((items) => this.sort(items)).slice(0, totalMax))
  }

  private sort(items: T[]): T[] {
    const { numberOf } = this
    return items.sort((a, b) => numberOf(b) - numberOf(a))
  }
}

export function worst<T>(
  items: Iterable<T>,
  numberOf: (item: T) => number,
  tenantOf: (item: T) => Tenant,
): readonly T[] {
  const found = new Worst(numberOf, tenantOf)
  for (const item of items) found.add(item)
  return found.inOrder()
}
