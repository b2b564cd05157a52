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
  private readonly least: Map<Tenant, number>

  constructor(numberOf: (item: T) => number, tenantOf: (item: T) => Tenant) {
    this.numberOf = numberOf
    this.tenantOf = tenantOf
    this.byTenant = new Map()
    this.least = new Map()
  }

  /** Whether an item with that number could be among the worst. Others need not be built or added. */
  wants(tenant: Tenant, number: number): boolean {
    return number > (this.least.get(tenant) ?? Number.NEGATIVE_INFINITY)
  }

  add(item: T): void {
    const tenant = this.tenantOf(item)
    const items = this.byTenant.getOrInsertComputed(tenant, () => [])
    if (items.push(item) < 2 * countMax) return
    this.sort(items).length = countMax
    this.least.set(tenant, this.numberOf(items.at(-1) as T))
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
  for (const item of items) if (found.wants(tenantOf(item), numberOf(item))) found.add(item)
  return found.inOrder()
}
