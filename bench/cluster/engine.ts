/** What JetStream alone takes to replicate one record. No confirm of Warren can come sooner. */

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { FeedStream } from '../../core/cluster/feed.ts'
import { natsFolder } from '../../core/cluster-node/cluster-directory.ts'
import { JetStreamFeed } from '../../core/feed/jetstream.ts'
import type { NatsLogin } from '../../core/feed/nats-connection.ts'
import { median } from '../runner/statistics.ts'

const record = Buffer.alloc(1024, 'x')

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
 * Opens streams of its own on the servers of a cluster, of which the first is led by the server that this process
 * connects to. The returned function appends for so many seconds, and gives the median in microseconds. With
 * `isRemote` it takes the other stream, which is led by another server, as both streams of Warren's leader are.
 */
export async function openEngine(
  login: NatsLogin,
  servers: readonly string[],
): Promise<(seconds: number, isRemote: boolean) => Promise<number>> {
  const ignore = (): void => {}
  const events = { onOffer: ignore, onNotice: ignore, onSlowStart: console.error }
  const plain = { salt: 0, members: () => [1], acceptsCompression: false }
  const feed = await JetStreamFeed.open({ login, name: 'bench', replicas: 3, ...plain, ...events })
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
  return async (seconds, isRemote) => {
    const stream = isRemote ? far : near
    const times: number[] = []
    for (const until = performance.now() + seconds * 1000; performance.now() < until;) {
      const since = performance.now()
      const { outcome } = await stream.append(record, undefined)
      if (outcome === 'taken') times.push(1000 * (performance.now() - since))
    }
    return median(times)
  }
}
