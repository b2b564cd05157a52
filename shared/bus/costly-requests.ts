// Some answers take a gateway long to handle, and all deliveries wait behind them in the same ring. So a thread has
// only one such request under way, and other clients wait for one answer at most.

/** Returns false if the request is not wanted any more. Otherwise it has to call `onAnswered` later. */
type Send = (onAnswered: () => void) => boolean

export class CostlyRequests {
  /** The first one is under way. */
  private readonly requests: Send[] = []

  add(send: Send): void {
    if (this.requests.push(send) === 1) this.sendFirst()
  }

  private sendFirst(): void {
    while (this.requests[0]?.(this.onAnswered) === false) this.requests.shift()
  }

  private readonly onAnswered = (): void => {
    this.requests.shift()
    this.sendFirst()
  }
}
