// A client that keeps connecting, each time to a random node, as through a load balancer.

import type { Protocol } from '../../../gateways/host/protocol.ts'
import type { Random } from '../random.ts'
import type { SimCluster } from './cluster.ts'
import type { Task } from './scheduler.ts'
import type { Wire } from './wire.ts'

export abstract class SimClient {
  readonly name: string
  /** It has declared or subscribed to all that it needs. */
  isPrepared = false
  protected abstract readonly protocol: Protocol
  protected readonly cluster: SimCluster
  protected readonly random: Random
  protected wire: Wire | undefined
  private readonly abandoned: Wire[] = []
  private hasLeft = false

  constructor(cluster: SimCluster, name: string) {
    this.cluster = cluster
    this.random = cluster.scheduler.random
    this.name = name
    cluster.scheduler.start(cluster, this.stayConnected())
  }

  /** Called about once in a millisecond while faults happen. */
  abstract act(): void

  /** What it still waits for, if anything. */
  abstract missing(): string | undefined

  /** Begins a connection, and returns what takes its bytes. */
  protected abstract open(wire: Wire): (chunk: Buffer) => void

  /** Hangs up for good. */
  leave(): void {
    this.hasLeft = true
    for (const wire of this.abandoned) wire.cut()
    this.hangUp()
  }

  protected note(text: string): void {
    this.cluster.scheduler.note(`${this.name} ${text}`)
  }

  /** If it `isSilent`, the broker does not notice, as when a mobile device changes its network. */
  protected hangUp(isSilent = false): void {
    this.note(isSilent ? 'abandons its connection' : 'hangs up')
    if (!isSilent) this.wire?.cut()
    else if (this.wire !== undefined) this.abandoned.push(this.wire)
    this.wire = undefined
  }

  private *stayConnected(): Task {
    const { scheduler, gateways } = this.cluster
    for (; !this.hasLeft; yield) {
      const gateway = this.random.pick(gateways)
      if (this.wire !== undefined || !gateway?.isAlive || !gateway.isInService) continue
      this.note(`connects to ${gateway.name}`)
      this.wire = gateway.accept(this.protocol)
      scheduler.start(this.cluster, this.read(this.wire, this.open(this.wire)))
    }
  }

  private *read(wire: Wire, take: (chunk: Buffer) => void): Task {
    yield* wire.read((chunk) => wire === this.wire && take(chunk))
    if (wire === this.wire) this.wire = undefined
  }
}
