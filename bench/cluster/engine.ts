/** What JetStream alone takes to replicate one record. No confirm of Warren can come sooner. */

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:net'
import { extname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { JetStreamFeed } from '../../core/cluster/nats/jetstream.ts'
import type { NatsLogin } from '../../core/cluster/nats/nats-connection.ts'
import { natsFolder } from '../../core/cluster/node/cluster-directory.ts'
import type { FeedStream } from '../../core/cluster/rules/feed.ts'
import { median } from '../runner/statistics.ts'

const record = Buffer.alloc(1024, 'x')

/**
 * `near`: to a stream that is led by the server of this process. `far`: to one that another server leads, as both
 * streams of Warren's leader are. `served`: as `near`, but for a client in another process, which any broker has.
 */
export type AppendWay = 'near' | 'far' | 'served'

/** How to reach the nats-server of the node with this data directory. */
export function natsLogin(dataDir: string): NatsLogin {
  const file = join(natsFolder(dataDir), 'nats-server.conf')
  const read = () => JSON.parse(readFileSync(file, 'utf8'))
  const [host, port] = read().listen.split(':')
  const login = () => read().authorization.users[0]
  // The connection is tried again also when the node has stopped, and its directory is gone.
  const password = () => (existsSync(file) ? login().password : undefined)
  return { host, port: Number(port), user: login().user, password }
}

/**
 * Opens streams of its own on the servers of a cluster, the first of which this process connects to. The returned
 * function appends for so many seconds, and gives the median in microseconds.
 */
export async function openEngine(
  login: NatsLogin,
  servers: readonly string[],
): Promise<(seconds: number, way: AppendWay) => Promise<number>> {
  const ignore = (): void => {}
  const events = { onOffer: ignore, onNotice: ignore, onSlowStart: console.error }
  const plain = { salt: 0, members: () => [1, 2, 3], acceptsCompression: false }
  const feed = await JetStreamFeed.open({
    login,
    name: 'bench',
    mayCreate: true,
    ...plain,
    ...events,
  })
  let near: FeedStream | undefined
  let far: FeedStream | undefined
  while (near === undefined || far === undefined) {
    await feed.placeLeaders(servers)
    await sleep(1000)
    const infos = await Promise.all(feed.streams.map((stream) => stream.info()))
    const leaders = infos.map(({ cluster }) => cluster?.leader)
    near = feed.streams[leaders.indexOf(servers[0])]
    far = feed.streams[leaders.indexOf(servers[1])]
  }
  return async (seconds, way) => {
    const stream = way === 'far' ? far : near
    if (way === 'served') return timeBareServer(stream, seconds)
    const times: number[] = []
    for (const until = performance.now() + seconds * 1000; performance.now() < until;) {
      const since = performance.now()
      const { outcome } = await stream.append(record, undefined)
      if (outcome === 'taken') times.push(1000 * (performance.now() - since))
    }
    return median(times)
  }
}

/** The server speaks no protocol and keeps no queue. It appends a record for each request, and then answers. */
async function timeBareServer(stream: FeedStream, seconds: number): Promise<number> {
  const server = createServer({ noDelay: true }, (socket) =>
    socket.on('data', () => void stream.append(record, undefined).then(() => socket.write('.'))),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const client = fileURLToPath(new URL(`./bare-client${extname(import.meta.url)}`, import.meta.url))
  const args = [client, `${(server.address() as AddressInfo).port}`, `${seconds}`]
  const { stdout } = await promisify(execFile)(process.execPath, args).finally(() => server.close())
  return Number(stdout)
}
