// Messages of QoS 1 and 2 that the client was sent and has not acknowledged, by packet id. The
// table is a set of columns with as few slots as are needed. Packet ids come from positions in a
// queue, so most are neighbours and do not collide.

import { noDoubles } from '../../../shared/bytes/empty.ts'
import { idsOfGivenQueues, idsOfOwnQueue } from '../../../shared/message/mqtt-qos2-queues.ts'

const firstCapacity = 16
const capacityMax = 65536
const free = 0

/** How far a message is: sent (PUBLISH), received (PUBREC), or released (PUBREL) once that is on disk. */
export const InflightState = { published: 1, received: 2, released: 3 } as const

/** In place of a delivery id. Those wrap around, so each 32-bit integer can be one. */
export const noDelivery: number = 2 ** 31

export class Inflight {
  count: number
  // One row for each slot; `find` returns the slot.
  qos: Uint8Array
  state: Uint8Array
  /**
   * The delivery to settle at the end. `noDelivery` stands for a retained message, which is in no queue, and
   * for a message that the client has from an earlier connection and whose delivery has not come
   * again yet.
   */
  deliveryIds: Float64Array
  queueIndexes: Uint16Array
  positions: Float64Array
  private ids: Uint16Array
  private mask: number

  constructor() {
    this.count = 0
    this.qos = noBytes
    this.state = noBytes
    this.deliveryIds = noDoubles
    this.queueIndexes = noIds
    this.positions = noDoubles
    this.ids = noIds
    this.mask = -1
  }

  // HOT: once per acknowledgement
  /** The slot of a packet id, -1 if it is not in use. */
  find(packetId: number): number {
    if (this.mask < 0) return -1
    const slot = packetId & this.mask
    return this.ids[slot] === packetId ? slot : -1
  }

  // HOT: once per delivery of QoS 1 or 2
  /** Adds a message under an id that is not in use, and returns its slot. */
  add(
    packetId: number,
    qos: number,
    queueIndex: number,
    deliveryId: number,
    position: number,
    state: number,
  ): number {
    while (this.mask < 0 || this.ids[packetId & this.mask] !== free) this.grow()
    const slot = packetId & this.mask
    this.ids[slot] = packetId
    this.qos[slot] = qos
    this.state[slot] = state
    this.queueIndexes[slot] = queueIndex
    this.deliveryIds[slot] = deliveryId
    this.positions[slot] = position
    this.count++
    return slot
  }

  idAt(slot: number): number {
    return this.ids[slot] as number
  }

  remove(slot: number): void {
    this.ids[slot] = free
    this.count--
  }

  /** An unused id from those that belong to no queue, or 0 if there is none. */
  unused(): number {
    for (let id = 65535; id > idsOfOwnQueue + idsOfGivenQueues; id--)
      if (this.find(id) < 0) return id
    return 0
  }

  /** Calls `each` with the packet id and slot of all that are in use. */
  forEach(each: (packetId: number, slot: number) => void): void {
    for (let slot = 0; slot <= this.mask; slot++) {
      const id = this.ids[slot] as number
      if (id !== free) each(id, slot)
    }
  }

  private grow(): void {
    const old = this.mask + 1
    const { ids, qos, state, queueIndexes, deliveryIds, positions } = this
    let capacity = old === 0 ? firstCapacity : old * 2
    // Neighbouring ids never collide. Others may, and then need a larger table than their number
    // says.
    while (capacity < capacityMax && collides(ids, capacity)) capacity *= 2
    this.mask = capacity - 1
    this.ids = new Uint16Array(capacity)
    this.qos = new Uint8Array(capacity)
    this.state = new Uint8Array(capacity)
    this.queueIndexes = new Uint16Array(capacity)
    this.deliveryIds = new Float64Array(capacity)
    this.positions = new Float64Array(capacity)
    for (let from = 0; from < old; from++) {
      const id = ids[from] as number
      if (id === free) continue
      const slot = id & this.mask
      this.ids[slot] = id
      this.qos[slot] = qos[from] as number
      this.state[slot] = state[from] as number
      this.queueIndexes[slot] = queueIndexes[from] as number
      this.deliveryIds[slot] = deliveryIds[from] as number
      this.positions[slot] = positions[from] as number
    }
  }
}

function collides(ids: Uint16Array, capacity: number): boolean {
  const seen = new Uint8Array(capacity)
  for (const id of ids) {
    if (id === free) continue
    const slot = id & (capacity - 1)
    if (seen[slot] === 1) return true
    seen[slot] = 1
  }
  return false
}

const noBytes = new Uint8Array(0)
const noIds = new Uint16Array(0)
