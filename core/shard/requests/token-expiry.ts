// Closes a connection when its token expires. Only the registry's shard does this.

import { connectionRefusal } from '../../../shared/errors.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'

/** Sets the time, in milliseconds since 1970, in place of an earlier one. Undefined: never. */
export function setTokenExpiry(
  state: ShardState,
  connection: ShardConnection,
  expiresAt: number | undefined,
): void {
  if (connection.expiryTimer >= 0) state.timers.cancel(connection.expiryTimer)
  connection.expiryTimer = -1
  if (expiresAt === undefined || state.shard !== registryShard) return
  const onTimer = (): number => {
    connection.expiryTimer = -1
    const error = connectionRefusal('expired', 'CONNECTION_FORCED', 'credential expired')
    state.event(connection.end, { event: 'connectionClosed', connection: connection.id, error })
    return 1
  }
  // Tokens count whole seconds, so what is left is rounded up, as in RabbitMQ. Its clients' refreshes rely on that.
  const leftMs = Math.ceil((expiresAt - state.clock.wall) / 1000) * 1000
  connection.expiryTimer = state.timers.add(state.clock.now + leftMs, { onTimer }, 0)
}
