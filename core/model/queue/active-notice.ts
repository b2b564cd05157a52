// Tells an AMQP 1.0 receiver of a quorum queue whether it is served, or waits behind the single active consumer.

import { LinkFlag, Record } from '../../../shared/bus/wire.ts'
import type { Consumer } from './consumer.ts'
import { Block } from './consumer.ts'

/**
 * The first notice follows the first grant of credit, and each change is told before the deliveries that it brings.
 * While a cluster changes its leader, consumers come and go that have not really done so, and nothing is told.
 */
export function tellWhetherActive(consumer: Consumer, isActive: boolean, ready: number): void {
  const { link } = consumer
  if (link === undefined || !link.hasBeenGranted || link.toldActive === isActive) return
  if (consumer.ended || (consumer.blocked & Block.takeover) !== 0) return
  link.toldActive = isActive
  const [available, flags] = isActive ? [ready, LinkFlag.active] : [0, LinkFlag.inactive]
  const { lane } = consumer.channel.outlet
  lane.short(Record.linkState, consumer.id, link.deliveryCount, link.credit, available, flags)
}
