// Carries out basic.qos.

import type { PeerError } from '../../../shared/errors.ts'
import type { MethodOf } from '../codec/method.ts'
import { notImplemented } from '../mapping/refusals.ts'
import type { Channel } from './channel.ts'

/** Sets the prefetch of new consumers, or with `global` one for the whole channel. */
export function setPrefetch(
  channel: Channel,
  method: MethodOf<'basic.qos'>,
): PeerError | undefined {
  const { client } = channel
  const { prefetchSize, prefetchCount } = method
  if (prefetchSize !== 0) return notImplemented(`prefetch_size!=0 (${prefetchSize})`)
  // If global prefetch is turned off, RabbitMQ silently treats it as the other kind. So do we.
  if (method.global && client.settings.globalQosPermitted) {
    if (prefetchCount !== 0 || channel.globalPrefetch.limit !== 0) {
      const op = { op: 'globalPrefetch', channel: channel.bus.slot, limit: prefetchCount } as const
      for (const { shard } of client.bus.port.links) client.bus.notify(shard, op)
      channel.globalPrefetch.setLimit(prefetchCount)
    }
  } else {
    channel.prefetch = prefetchCount
  }
  client.send(channel.number, { kind: 'basic.qos-ok' })
  return undefined
}
