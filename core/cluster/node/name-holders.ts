// Tells a node that was started again from a second process with its name, as when a machine was cloned. Two such
// processes would take each other's bridge, and a confirm could count on the disk of the wrong one.

interface Holder {
  readonly process: string
  /** Resolves to true at the next answer of that process, and to false if none comes. */
  readonly nextAnswer: PromiseWithResolvers<boolean>
}

/** A name belongs to the process that answers the pings for it. */
export class NameHolders {
  private readonly holders: Map<string, Holder> = new Map()

  onAnswer(name: string, process: string): void {
    this.holders.get(name)?.nextAnswer.resolve(true)
    this.holders.set(name, { process, nextAnswer: Promise.withResolvers() })
  }

  onPingsEnded(name: string): void {
    this.holders.get(name)?.nextAnswer.resolve(false)
    this.holders.delete(name)
  }

  /** The holder may have died a moment ago, so only a further answer proves that there are two. */
  async isHeldByOther(name: string, process: string): Promise<boolean> {
    const holder = this.holders.get(name)
    if (holder === undefined || holder.process === process) return false
    return holder.nextAnswer.promise
  }
}
