import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hasNatsServer } from '../support/tools.ts'
import { TestCluster } from './cluster.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'

test.runIf(hasNatsServer())(
  'a node that has lost a file of rows ends, and leads with all data after a new copy',
  async () => {
    const cluster = new TestCluster()
    showLogsOnFailure(cluster)
    onTestFinished(() => cluster.remove())
    await cluster.plan({ settings: ['shards=1', 'cluster.leaders=1'] })
    await cluster.start()
    const [leader, node] = await cluster.healthy()
    await leader.api('/queues/%2F/kept', 'PUT', { durable: true })
    const replica = join(node.dataDir, 'replica')
    const endsWithout = async (name: string): Promise<void> => {
      const text = `${name} is missing (data_missing)`
      await cluster.until(text, () => !node.isRunning && node.output.includes(text))
      node.output = ''
    }

    rmSync(join(replica, 'files', 'keyed.rows'))
    await endsWithout('keyed.rows')
    rmSync(join(replica, 'files', 'metadata.rows'))
    node.start()
    await endsWithout('metadata.rows')

    rmSync(replica, { recursive: true })
    node.start()
    await cluster.healthy()
    await cluster.until('the node leads', async () => {
      await leader.api(`/nodes/${node.name}/leadership`, 'PUT').catch(() => {})
      return (await cluster.healthy())[0] === node
    })
    expect((await node.api('/queues/%2F/kept')).status).toBe(200)
  },
)
