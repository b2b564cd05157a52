// Numbered messages that a client sends one at a time, and that have to come back to it.

import { check } from '../violation.ts'
import type { SimCluster } from './cluster.ts'
import type { Task } from './scheduler.ts'

/** So many numbers are sent after the faults, so that the last fault is judged too. */
const lastNumbers = 3

export class Numbers {
  private readonly cluster: SimCluster
  private readonly client: string
  private sent = 0
  private received = 0
  private left = lastNumbers

  constructor(cluster: SimCluster, client: string) {
    this.cluster = cluster
    this.client = client
  }

  get missing(): string | undefined {
    return this.left > 0 ? `its message ${this.sent}` : undefined
  }

  onMessage(body: unknown): void {
    const [client, number] = String(body).split(' ')
    check(client === this.client, () => `${this.client} got the message ${body}`)
    this.received = Math.max(this.received, Number(number))
  }

  /** `publish` waits for the confirm. A message is repeated only if it `isUnacknowledged`, and a fault may have lost it. */
  *circulate(isUnacknowledged: boolean, publish: (body: string) => Task): Task {
    const { cluster } = this
    const { scheduler } = cluster
    const hasCome = (): boolean => this.received === this.sent
    const mayBeLost = (): boolean => isUnacknowledged && !cluster.isOrderly
    for (this.left = lastNumbers; ; yield* scheduler.sleep(scheduler.random.below(200))) {
      if (cluster.hasTraffic || !cluster.isWhole) this.left = lastNumbers
      if (this.left === 0) continue
      const body = `${this.client} ${++this.sent}`
      do {
        yield* publish(body)
        yield* scheduler.until(() => hasCome() || mayBeLost())
      } while (!(yield* scheduler.until(hasCome, 100)))
      this.left--
    }
  }
}
