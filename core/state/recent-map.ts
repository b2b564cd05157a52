// A map of limited size, for keys that clients choose.

export class RecentMap<V> extends Map<string, V> {
  private readonly sizeMax: number

  constructor(sizeMax: number) {
    super()
    this.sizeMax = sizeMax
  }

  /** Sets the newest entry. If the map is full, it forgets the oldest. */
  put(key: string, value: V): void {
    this.delete(key)
    this.set(key, value)
    if (this.size > this.sizeMax) this.delete(this.keys().next().value as string)
  }
}
