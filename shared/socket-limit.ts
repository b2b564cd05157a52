// The `max_connections` of one listener.

import type { Log } from './log.ts'
import { TokenBucket } from './token-bucket.ts'

interface Server {
  maxConnections: number
  on(event: 'drop', listener: (client?: { remoteAddress?: string | undefined }) => void): unknown
}

export function limitSockets(server: Server, socketsMax: number, log: Log): void {
  if (!Number.isFinite(socketsMax)) return
  const warnings = new TokenBucket(10, 1000)
  const reason = `the listener's max_connections (${socketsMax}) is reached`
  server.maxConnections = socketsMax
  server.on('drop', (client) => {
    if (warnings.take(performance.now()))
      log.warn('connection refused', { peer: client?.remoteAddress ?? '', reason })
  })
}
