// In a cluster, a gateway can be away for some seconds and then bring its connections back. Their MQTT clients may have
// used their sessions through other nodes meanwhile. Such a connection must not go on even if its client id is free
// again, since it would publish once more what was waiting in its socket.

import { hashText, mixHash } from '../../../shared/placement.ts'

/** Ids that share a slot cannot be told apart, which at worst makes a client connect again. */
const slotCount = 2 ** 18

export class RecentClientIds {
  /** Rises whenever a gateway goes away. */
  private period = 1
  /** By the hash of a client id: the period in which it was last given to a connection. */
  private givenIn: Uint32Array | undefined
  /** By the name of a gateway: the last period in which it had all its client ids. */
  private readonly presentUntil: Map<string, number> = new Map()
  private readonly present: Set<string> = new Set()

  onGatewayRestored(gateway: string): void {
    this.present.add(gateway)
  }

  onGatewayLost(gateway: string): void {
    if (this.present.delete(gateway)) this.presentUntil.set(gateway, this.period++)
  }

  onGiven(key: string): void {
    // Only in a cluster do gateways restore their clients, and a single node needs no table.
    if (this.present.size + this.presentUntil.size === 0) return
    this.givenIn ??= new Uint32Array(slotCount)
    this.givenIn[slotOf(key)] = this.period
  }

  wasGivenInAbsenceOf(gateway: string, key: string): boolean {
    return (this.givenIn?.[slotOf(key)] ?? 0) > (this.presentUntil.get(gateway) ?? 0)
  }
}

function slotOf(key: string): number {
  return mixHash(hashText(key)) & (slotCount - 1)
}
