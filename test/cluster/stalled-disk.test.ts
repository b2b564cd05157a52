// A nats-server that hangs in a write to a stream keeps the lead of that stream, and no takeover gets past it.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@nats-io/transport-node'
import { expect, onTestFinished, test } from 'vitest'
import { natsLogin } from '../../bench/cluster/engine.ts'
import { probeFileIn } from '../../core/cluster/nats/disk-stall.ts'
import { streamFolder } from '../../core/cluster/nats/stream-file-sync.ts'
import { natsFolder } from '../../core/cluster/node/cluster-directory.ts'
import { hasMachines } from '../support/nightly.ts'
import { stallWrites } from '../support/stalled-file.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { connectAmqp } from './publishers.ts'

interface StreamInfo {
  readonly state?: { readonly last_seq: number }
  readonly cluster?: { readonly leader?: string }
}

const streams = ['warren-a', 'warren-b']

const streamsOf = ({ dataDir }: TestNode): string =>
  join(streamFolder(natsFolder(dataDir), 'any'), '..', '..')

/** On a disk of their own, the streams can stall before the log of Raft does, which otherwise takes luck. */
function mountStreams(node: TestNode): void {
  mkdirSync(streamsOf(node), { recursive: true, mode: 0o700 })
  execFileSync('mkfs.ext4', ['-q', `${node.dataDir}.ext4`, '200m'])
  execFileSync('mount', ['-o', 'loop', `${node.dataDir}.ext4`, streamsOf(node)])
}

/** Returns a function that asks the nats-server of a node about a stream. It gives nothing if no answer comes. */
async function askerAt(node: TestNode): Promise<(stream: string) => Promise<StreamInfo>> {
  const { host, port, user, password } = natsLogin(node.dataDir)
  const connection = await connect({ servers: `${host}:${port}`, user, pass: password() ?? '' })
  onTestFinished(() => connection.close())
  return (stream) =>
    connection.request(`$JS.API.STREAM.INFO.${stream}`).then(
      (answer) => answer.json<StreamInfo>(),
      () => ({}),
    )
}

test.runIf(hasMachines)(
  'a node takes over although the disk under the leader of a stream has stalled',
  async () => {
    const [cluster, life] = [new TestCluster(), new AbortController()]
    onTestFinished(async () => {
      life.abort()
      for (const node of cluster.nodes) {
        spawnSync('fsfreeze', ['--unfreeze', streamsOf(node)])
        await node.killMachine()
        spawnSync('umount', ['--lazy', streamsOf(node)])
      }
      await cluster.remove()
    })
    await cluster.plan({ hasDefaultTimeouts: true })
    for (const node of cluster.nodes) mountStreams(node)
    await cluster.start()
    const [leader, ...followers] = await cluster.healthy()
    const infoOf = await askerAt(leader)
    const channel = await (
      await connectAmqp(leader.url, new AbortController())
    ).createConfirmChannel()
    await channel.assertQueue('kept', { arguments: { 'x-queue-type': 'quorum' } })
    let confirmed = 0
    const publish = async (): Promise<void> => {
      channel.sendToQueue('kept', Buffer.from('x'))
      await channel.waitForConfirms()
      confirmed++
    }
    const { stream, victim } = await cluster.until(
      'a follower leads the stream in use',
      async () => {
        const before = await Promise.all(streams.map(infoOf))
        await publish()
        const after = await Promise.all(streams.map(infoOf))
        const used = after.findIndex(
          ({ state }, i) => state?.last_seq !== before[i]?.state?.last_seq,
        )
        const leaders = after.map(({ cluster }) =>
          followers.find(({ name }) => name === cluster?.leader),
        )
        const isPlaced = leaders.every(Boolean) && leaders[0] !== leaders[1]
        return isPlaced && used >= 0
          ? { stream: streams[used] as string, victim: leaders[used] as TestNode }
          : undefined
      },
    )

    execFileSync('fsfreeze', ['--freeze', streamsOf(victim)])
    await cluster.until('the stream hangs', async () => {
      await publish()
      return (await infoOf(stream)).state === undefined
    })
    const release = stallWrites(probeFileIn(natsFolder(victim.dataDir)))
    const third = followers.find((node) => node !== victim) as TestNode
    const from = third.output.length
    await leader.end('SIGKILL')
    await cluster.until('the third node leads', () =>
      third.output.includes(`the leader is ${third.name}`, from),
    )
    expect(victim.output).toContain('the disk has stalled, so nats-server is paused')
    // Without the pause, it takes until a healthy server is ended because all seem silent.
    expect(cluster.logs().join('\n')).not.toContain('takes no part in replication')

    execFileSync('fsfreeze', ['--unfreeze', streamsOf(victim)])
    await release()
    leader.start()
    await cluster.healthy()
    expect(victim.output).toContain('the disk answers again')
    const checker = await (await connectAmqp(victim.url, life)).createChannel()
    expect((await checker.checkQueue('kept')).messageCount).toBe(confirmed)
  },
)
