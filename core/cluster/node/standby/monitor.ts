// The health check and the metrics of a standby, on the ports where a broker has its metrics.

import { once } from 'node:events'
import type { Server } from 'node:http'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Config } from '../../../../shared/config/schema.ts'
import { listenerHost } from '../../../../shared/config/services.ts'
import { listeningLine } from '../../../../shared/listening-address.ts'
import type { Log } from '../../../../shared/log.ts'
import { standbyMetrics } from '../../../../shared/standby.ts'
import type { FollowerStatus } from './follower.ts'

const socketsMax = 64
const idleMs = 30_000

/** Returns a function that closes the ports. */
export async function serveMonitor(
  config: Config,
  log: Log,
  status: () => FollowerStatus,
): Promise<() => void> {
  const servers: Server[] = []
  for (const listener of config['prometheus.tcp']) {
    const server = createServer(({ url = '' }, response) => {
      const [code, text] = answer(config, url.replace(/\/*(\?.*)?$/, ''), status())
      response.writeHead(code, { 'content-type': 'text/plain; version=0.0.4' }).end(text)
    }).setTimeout(idleMs)
    server.maxConnections = socketsMax
    const host = listenerHost(config, 'prometheus.tcp', listener) || undefined
    await once(server.listen(listener.port, host), 'listening')
    // Only accept() can fail from here on, when there are no file descriptors left.
    servers.push(server.on('error', () => {}))
    log.info(listeningLine({ ...(server.address() as AddressInfo), protocol: 'http/prometheus' }))
  }
  return () => {
    for (const server of servers) server.close().closeAllConnections()
  }
}

/** Nobody logs in here, so no answer names an address or a file. */
function answer(config: Config, path: string, status: FollowerStatus): [number, string] {
  if (path === '/health') {
    if (status.lagMs === undefined) return [503, 'this standby has no copy yet\n']
    const isCurrent = status.lagMs <= config['standby.lag_max']
    return isCurrent
      ? [200, 'ok\n']
      : [503, 'this standby is behind by more than standby.lag_max\n']
  }
  if (path !== config['prometheus.path'].replace(/\/+$/, '')) return [404, 'Not Found\n']
  const texts = standbyMetrics.map(({ name, type, help, read }) => {
    const value = String(read(status)).replace('Infinity', '+Inf')
    return `# TYPE ${name} ${type}\n# HELP ${name} ${help}\n${name} ${value}\n`
  })
  return [200, texts.join('')]
}
