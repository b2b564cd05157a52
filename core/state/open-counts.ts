// How many connections and channels are open for each user and vhost. Limits are checked against these
// counts.

/** A count for each name. */
export class CountsByName {
  private readonly counts: Map<string, number> = new Map()

  of(name: string): number {
    return this.counts.get(name) ?? 0
  }

  add(name: string): void {
    this.counts.set(name, this.of(name) + 1)
  }

  remove(name: string): void {
    const left = this.of(name) - 1
    if (left > 0) this.counts.set(name, left)
    else this.counts.delete(name)
  }
}

export class OpenCounts {
  readonly vhostConnections: CountsByName = new CountsByName()
  readonly userConnections: CountsByName = new CountsByName()
  /** Only channels that clients have numbered count, not those that gateways open for other protocols. */
  readonly userChannels: CountsByName = new CountsByName()
}
