// A cluster of a release gets more groups of shards by way of a backup.

import { readdirSync, rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { knownFacts } from '../../core/cluster/node/cluster-directory.ts'
import { unpackTo } from '../durability/archives.ts'
import * as things from '../durability/stored-things.ts'
import type { Broker } from '../support/broker.ts'
import { isNightly } from '../support/nightly.ts'
import { runWarren } from '../support/run-warren.ts'
import { TestCluster } from './cluster.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'

const folder = fileURLToPath(new URL('./versions/', import.meta.url))

test.runIf(isNightly).each(readdirSync(folder))(
  'all nodes restore a backup of %s with three groups, and none copies the data',
  async (archive) => {
    const cluster = new TestCluster()
    showLogsOnFailure(cluster, 80)
    onTestFinished(() => cluster.remove())
    await cluster.plan({ size: 3, settings: [...things.settings, 'shards=3'] })
    unpackTo(cluster.folder, folder + archive)
    const run = async (...args: string[]) => expect((await runWarren(args)).err).toBe('')
    const backup = `${cluster.folder}/backup`
    await run('backup', backup, '-d', `${cluster.folder}/a`)
    for (const { command, dataDir } of cluster.nodes) {
      rmSync(dataDir, { recursive: true })
      await run('restore', backup, ...command.slice(3))
      expect(knownFacts(dataDir)).toMatchObject({ shards: 3, groups: 3 })
    }
    await cluster.start()
    const [, { host, ports }] = await cluster.healthy()
    const broker = { host, port: ports.amqp, portOf: (name) => ports[name as 'http'] } as Broker
    await things.expectDefinitions(broker)
    await things.expectMessages(broker)
    expect(cluster.logs().filter((line) => /\[error\]|copies the data/.test(line))).toEqual([])
  },
)
