// Brings the messages of a queue to the same queue of the old broker.
//
// AMQP has no way to put a message into one queue under the name of its exchange. So a message goes through its
// exchange only if that leads nowhere else. Any other goes through one of the migration's, with its routing key.

import { createHash } from 'node:crypto'
import { migrationTag } from '../../../shared/links/migration.ts'
import { fieldOf, textField, textOf } from '../../../shared/message/value.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Destination } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'
import { routeTo, setHeaders } from '../runtime/transforms.ts'
import { gated } from './gate.ts'
import type { Joint } from './joint.ts'
import { pathOf } from './old/old-broker.ts'

interface OldBinding {
  readonly destination: string
  readonly destination_type: string
  readonly routing_key: string
}

const exchangeHeader = 'x-original-exchange'
const bindingsAgeMsMax = 2000

export async function openWayBack(
  joint: Joint,
  attempt: Attempt,
  queue: string,
): Promise<Destination> {
  const there = await joint.connectThere(attempt)
  const exchange = `${migrationTag}.${createHash('sha256').update(queue).digest('hex').slice(0, 16)}`
  const flags = { passive: false, durable: true, autoDelete: false, internal: false }
  await there.declare({ op: 'exchangeDeclare', exchange, type: 'fanout', ...flags, arguments: [] })
  attempt.defer(() => there.declare({ op: 'exchangeDelete', exchange, ifUnused: false }))
  await there.declare({ op: 'queueBind', queue, exchange, routingKey: '', arguments: [] })
  const toOwn = routeTo(exchange, undefined)
  const seen = new Map<string, { at: number; bindings: readonly OldBinding[] }>()
  const admit = (message: LinkMessage): Promise<unknown> | undefined => {
    const name = message.exchange()
    if (name === exchange) return undefined
    const known = seen.get(name)
    const type = plainTypeOf(joint, name)
    if (type !== undefined && joint.host.now() - (known?.at ?? -Infinity) > bindingsAgeMsMax) {
      return joint.old
        .find<OldBinding[]>(pathOf('exchanges', joint.vhost.name, name, 'bindings', 'source'))
        .then((bindings = []) => seen.set(name, { at: joint.host.now(), bindings }))
    }
    const key = message.routingKey()
    const matching = known?.bindings.filter((each) => matches(type, each.routing_key, key)) ?? []
    const leadsThere =
      name === ''
        ? key === queue
        : matching.length > 0 &&
          matching.every((each) => each.destination_type === 'queue' && each.destination === queue)
    if (leadsThere && fieldOf(message.headers(), 'CC') === undefined) return undefined
    setHeaders(message, [[exchangeHeader, textField(name)]])
    toOwn(message)
    return undefined
  }
  return gated(attempt, await there.openDestination({ ackMode: 'on-confirm', queue }), admit)
}

/** A message that has gone back comes here again as it has left. */
export function restoreExchange(message: LinkMessage): boolean {
  if (!message.exchange().startsWith(migrationTag)) return true
  const name = textOf(fieldOf(message.headers(), exchangeHeader))
  if (name === undefined || Buffer.byteLength(name) > 255) return true
  setHeaders(message, [], [exchangeHeader])
  return routeTo(name, undefined)(message)
}

/** The type of an exchange whose bindings alone tell where a routing key leads. */
function plainTypeOf({ vhost }: Joint, name: string): string | undefined {
  const exchange = name === '' ? undefined : vhost.exchanges.get(name)
  if (exchange === undefined || exchange.internal || exchange.delayed) return undefined
  if (exchange.deduplication !== undefined) return undefined
  return ['direct', 'fanout', 'topic'].includes(exchange.type) ? exchange.type : undefined
}

function matches(type: string | undefined, pattern: string, key: string): boolean {
  if (type !== 'topic') return type === 'fanout' || pattern === key
  const words = key === '' ? [] : key.split('.')
  // After each part of the pattern: how many words it may have used up.
  let used = new Set([0])
  for (const part of pattern === '' ? [] : pattern.split('.')) {
    const least = Math.min(...used)
    used = new Set(
      part === '#'
        ? [...words.keys(), words.length].filter((count) => count >= least)
        : [...used]
            .filter((at) => at < words.length && ['*', words[at]].includes(part))
            .map((at) => at + 1),
    )
  }
  return used.has(words.length)
}
