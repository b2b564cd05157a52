// The last step of writing a delivery to the ring of a gateway.

import { extentWords } from '../../../shared/bus/wire.ts'
import type { Outlet } from './consumer.ts'

// HOT: once per delivery
/**
 * Publishes a record of `size` words, and notes that the slabs it refers to can't be used again
 * before the gateway has read it.
 */
export function commitDelivery(
  outlet: Outlet,
  size: number,
  slab: number,
  extents: Int32Array | undefined,
): void {
  outlet.lane.ring.commit(size)
  const { total } = outlet.lane.ring
  outlet.lastReference[slab] = total
  if (extents === undefined) return
  for (let i = 0; i < extents.length; i += extentWords) {
    outlet.lastReference[extents[i] as number] = total
  }
}
