// MQTT subscriptions of QoS 0 are not among the declared bindings. The link of MQTT's exchange polls a shard
// for their keys, so that it can bind them at its upstream too.

import { topicToRoutingKey } from '../../../shared/message/native-part.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import type { Attempt } from '../runtime/attempt.ts'

const intervalMs = 250
/** After a long answer the next poll comes later, so that the shard spends little time on them. */
const msPerKey = 0.1

/** Calls `onKeys` whenever they may have changed, until the attempt ends. */
export function watchSubscriptions(
  attempt: Attempt,
  exchange: ExchangeRecord,
  onKeys: (keys: readonly string[]) => void,
): void {
  const { host } = attempt
  const poll = (version: number): void => {
    if (attempt.ending !== undefined) return
    const op = { op: 'subscriptionFilters', exchange: exchange.id, version } as const
    host.port.request(registryShard, op, {
      onReply: (answer) => {
        if (answer.error !== undefined) return attempt.fail(answer.error.text)
        if (answer.version !== version) onKeys(answer.filters.map(topicToRoutingKey))
        setTimeout(poll, intervalMs + answer.filters.length * msPerKey, answer.version).unref()
      },
    })
    host.flushSoon()
  }
  if (exchange.name === host.settings['mqtt.exchange']) poll(0)
}
