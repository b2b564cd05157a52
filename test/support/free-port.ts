// Ports for the servers that tests and benchmarks start.

import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'

/**
 * Test files that run at the same time take their ports from different ranges, since a port is unprotected until its
 * broker listens, and while that restarts. All are below those that systems give to clients.
 */
const portsPerRange = 1408
const firstPort = 10_240 + (Number(process.env['VITEST_POOL_ID'] ?? 0) % 16) * portsPerRange
let nextPort = randomInt(portsPerRange)

/** The first of `count` loopback ports in a row that were free a moment ago. */
export async function freePort(count = 1): Promise<number> {
  for (;;) {
    if (nextPort + count > portsPerRange) nextPort = 0
    const first = firstPort + nextPort
    nextPort += count
    const free = await Promise.all(Array.from({ length: count }, (_, i) => isFree(first + i)))
    if (free.every(Boolean)) return first
  }
}

function isFree(port: number): Promise<boolean> {
  const server = createServer()
  return new Promise((resolve) => {
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
