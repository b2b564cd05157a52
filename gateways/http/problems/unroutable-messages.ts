// Messages are published that no queue wants.

import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { Growth } from './growing-counters.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'
import { count, lately, named } from './words.ts'
import { worst } from './worst.ts'

export function findUnroutableMessages(watch: Watch): Problem[] {
  const { now } = watch
  const vhostOf = ({ id }: Growth): string | undefined => exchangesById(watch).get(id)?.vhost.name
  return (['dropped', 'returned'] as const).flatMap((what) =>
    worst(watch.unroutable(what), ({ amount }) => amount, vhostOf).flatMap(
      ({ amount, id, since }) => {
        const exchange = exchangesById(watch).get(id)
        if (exchange === undefined) return []
        const time = lately(now - since)
        const fate = what === 'dropped' ? 'dropped' : 'given back to their publishers'
        return {
          code: what === 'dropped' ? 'messages_unroutable' : 'messages_returned',
          severity: what === 'dropped' && isForSomebody(exchange) ? 'warning' : 'info',
          text: `${count(amount, 'message')} to ${named(exchange)} had no queue to go to, and ${amount === 1 ? 'was' : 'were'} ${fate}, ${time}.`,
          object: { type: 'exchange', vhost: exchange.vhost.name, name: exchange.name },
          since,
          remedy: {
            text:
              exchange.name === ''
                ? 'Declare the queue that the routing key names, or mend the name.'
                : 'Bind a queue for these routing keys, or give the exchange an alternate exchange that keeps such messages.',
          },
        } satisfies Problem
      },
    ),
  )
}

export function exchangesById({ api }: Watch): ReadonlyMap<number, ExchangeRecord> {
  return api.catalog.derive(exchangesById, () => {
    const vhosts = [...api.topology.vhosts.values()]
    return new Map(
      vhosts.flatMap(({ exchanges }) => [...exchanges.values()].map((each) => [each.id, each])),
    )
  })
}

/** A fanout or topic exchange often has messages for whoever listens, be it nobody. */
function isForSomebody({ type }: ExchangeRecord): boolean {
  return type !== 'fanout' && type !== 'topic'
}
