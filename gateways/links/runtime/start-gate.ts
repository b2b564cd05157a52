// Lets only some links open their ends at the same time. On a busy node, a thousand handshakes that begin
// together would all time out together.

const openingMax = 50
/** A link that takes longer lets the next one begin, so that an unreachable host holds nobody up for long. */
const turnMsMax = 500

export class StartGate {
  private opening = 0
  private readonly waiting: (() => void)[] = []

  async pass(open: () => Promise<void>): Promise<void> {
    if (this.opening < openingMax) this.opening++
    else await new Promise<void>((resolve) => this.waiting.push(resolve))
    let hasLeft = false
    const leave = (): void => {
      if (hasLeft) return
      hasLeft = true
      clearTimeout(timer)
      const next = this.waiting.shift()
      if (next === undefined) this.opening--
      else next()
    }
    const timer = setTimeout(leave, turnMsMax)
    await open().finally(leave)
  }
}
