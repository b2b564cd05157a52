// Messages that the broker had taken are gone, since they had nowhere to go: dead letters, and delayed messages.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Problem } from './problem.ts'
import { exchangesById } from './unroutable-messages.ts'
import type { Watch } from './watch.ts'
import { count, lately, subject } from './words.ts'
import { worst } from './worst.ts'

export function findDroppedDeadLetters(watch: Watch): Problem[] {
  const { queuesById } = watch.api.topology
  return worst(
    watch.droppingDeadLetters(),
    ({ amount }) => amount,
    ({ id }) => queuesById.get(id)?.vhost.name,
  ).flatMap(({ amount, id, since }) => {
    const queue = queuesById.get(id)
    if (queue === undefined) return []
    const [cause, remedy] = causeIn(queue)
    return {
      code: 'dead_letters_dropped',
      severity: 'warning',
      text: `${subject(queue)} has dropped ${count(amount, 'dead letter')} ${lately(watch.now - since)}: ${cause}.`,
      object: { type: 'queue', vhost: queue.vhost.name, name: queue.name },
      since,
      remedy: { text: remedy },
    }
  })
}

/** The counter does not tell the cause, so this names what the declarations show. */
function causeIn({ settings, vhost }: QueueRecord): readonly [cause: string, remedy: string] {
  const { deadLetterExchange: name } = settings
  if (name === undefined) {
    return [
      'it has no dead-letter exchange',
      'Give it one by a policy, so that messages which reach the delivery limit are kept.',
    ]
  }
  if (!vhost.exchanges.has(name)) {
    return [
      `its dead-letter exchange '${name}' does not exist`,
      'Declare the exchange, and bind a queue to it.',
    ]
  }
  return [
    `no queue behind ${name === '' ? 'the default exchange' : `exchange '${name}'`} has taken them, or one has refused them`,
    'The log names the cause. Bind a queue for their routing keys, or make room in the one that is full.',
  ]
}

export function findDroppedDelayedMessages(watch: Watch): Problem[] {
  return worst(
    watch.droppingWhenDue(),
    ({ amount }) => amount,
    ({ id }) => exchangesById(watch).get(id)?.vhost.name,
  ).flatMap(({ amount, id, since }) => {
    const exchange = exchangesById(watch).get(id)
    if (exchange === undefined) return []
    return {
      code: 'delayed_messages_dropped',
      severity: 'warning',
      text: `${subject(exchange)} has dropped ${count(amount, 'delayed message')} ${lately(watch.now - since)}: at the end of the delay there was no route, or a queue was full.`,
      object: { type: 'exchange', vhost: exchange.vhost.name, name: exchange.name },
      since,
      remedy: {
        text: 'Bind a queue for their routing keys. Persistent messages of a durable exchange wait until a durable queue has room.',
      },
    }
  })
}
