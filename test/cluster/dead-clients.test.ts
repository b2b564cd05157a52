// What the clients of a dead node leave behind: wills, and auto-delete queues.

import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { hasNatsServer } from '../support/tools.ts'
import { deviceWithWill, willWatcher } from '../support/will-devices.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { connectAmqp, connectMqtt } from './publishers.ts'

const longCases = [
  { victim: 'follower', leaders: 1 },
  { victim: 'leader', leaders: 3 },
  { victim: 'follower', leaders: 3 },
]

test
  .runIf(hasNatsServer())
  .each([{ victim: 'leader', leaders: 1 }, ...(isNightly ? longCases : [])])(
  'after the kill of a $victim ($leaders leading), its wills come once and its auto-delete queues go',
  async ({ leaders, victim }) => {
    const cluster = new TestCluster()
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['shards=3', `cluster.leaders=${leaders}`] })
    showLogsOnFailure(cluster)
    await cluster.start()
    const [first, second, survivor] = await cluster.spreadLeaders()
    const doomed = victim === 'leader' ? first : second

    const dying = await (await connectAmqp(doomed.url, lifeOfTest())).createChannel()
    const living = await (await connectAmqp(survivor.url, lifeOfTest())).createChannel()
    const kinds = ['durable', 'transient']
    for (const kind of kinds) {
      const options = { autoDelete: true, durable: kind === 'durable' }
      await living.assertQueue(`orphaned-${kind}`, options)
      for (const use of ['unused', 'shared']) await dying.assertQueue(`${use}-${kind}`, options)
      for (const use of ['orphaned', 'shared']) await dying.consume(`${use}-${kind}`, () => {})
      await living.consume(`shared-${kind}`, () => {})
    }

    const wills: string[] = []
    const watcher = await connectMqtt(survivor, lifeOfTest(), willWatcher, (_, body) =>
      wills.push(String(body)),
    )
    await watcher.subscribeAsync('will/#', { qos: 1 })
    await connectMqtt(survivor, lifeOfTest(), deviceWithWill('alive'))
    await (await connectMqtt(doomed, lifeOfTest(), deviceWithWill('polite'))).endAsync()
    const names = Array.from({ length: 20 }, (_, i) => `plain-${i}`)
    const delayed = [deviceWithWill('delayed', 5), deviceWithWill('back', 3600)]
    for (const device of [...names.map((name) => deviceWithWill(name)), ...delayed])
      await connectMqtt(doomed, lifeOfTest(), device)
    await doomed.end('SIGKILL')

    await connectMqtt(survivor, lifeOfTest(), deviceWithWill('back', 3600))
    await connectMqtt(survivor, lifeOfTest(), deviceWithWill('plain-0'))
    await cluster.until('the wills are published', () => wills.length > names.length)
    await watcher.publishAsync('will/end', 'end', { qos: 1 })
    await cluster.until('all has come', () => wills.includes('end'))
    expect(wills.toSorted()).toEqual([...names, 'delayed', 'end'].sort())

    const queues = (await (await survivor.api('/queues')).json()) as { name: string }[]
    expect(queues.flatMap(({ name }) => (name.startsWith('mqtt') ? [] : name)).sort()).toEqual(
      ['shared', 'unused'].flatMap((use) => kinds.map((kind) => `${use}-${kind}`)),
    )
  },
)
