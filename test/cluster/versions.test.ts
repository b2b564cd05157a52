// This build opens the data directories of a cluster of each release, as the loss of all three machines left them.
// test/durability/versions.test.ts says how one is added.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { clusterFile } from '../../core/store/files/layout.ts'
import { archiveTo, recording, unpackTo } from '../durability/archives.ts'
import * as things from '../durability/stored-things.ts'
import type { Broker } from '../support/broker.ts'
import { isNightly } from '../support/nightly.ts'
import { hasNatsServer } from '../support/tools.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'

const folder = fileURLToPath(new URL('./versions/', import.meta.url))

async function plan(more: readonly string[], main?: string): Promise<TestCluster> {
  const cluster = new TestCluster()
  showLogsOnFailure(cluster, 80)
  onTestFinished(() => cluster.remove())
  const settings = [...things.settings, 'cluster.leaders=2', ...more]
  await cluster.plan({ main, settings })
  return cluster
}

function brokerOf({ host, ports }: TestNode): Broker {
  return { host, port: ports.amqp, portOf: (protocol) => ports[protocol as 'http'] } as Broker
}

/** The recorded ports may be in use on this machine. */
function moveToFreePorts({ nodes }: TestCluster): void {
  for (const { dataDir } of nodes) {
    const identity = JSON.parse(readFileSync(clusterFile(dataDir), 'utf8'))
    for (const member of identity.members.nodes)
      member.port = nodes.find(({ name }) => name === member.name)?.ports.cluster
    writeFileSync(clusterFile(dataDir), JSON.stringify(identity))
  }
}

test.runIf(recording)('records the data directories of a cluster', async () => {
  const { archive, main } = recording as NonNullable<typeof recording>
  const cluster = await plan(things.firstSettings, main)
  await cluster.start()
  const [leader] = await cluster.healthy()
  await things.storeDefinitions(brokerOf(leader))
  await things.storeMessages(brokerOf(leader), leader.dataDir)
  await Promise.all(cluster.nodes.map((node) => node.killMachine()))
  archiveTo(join(folder, archive), cluster.folder)
})

test.runIf(hasNatsServer()).each(readdirSync(folder))('opens %s', async (archive) => {
  const cluster = await plan([])
  unpackTo(cluster.folder, join(folder, archive))
  moveToFreePorts(cluster)
  await cluster.start()
  if (isNightly) {
    // It can grow, and the new nodes then have all that the first one had.
    for (const letter of 'de') await cluster.join(letter)
    await cluster.holders()
    await cluster.leave(cluster.nodes[0] as TestNode)
    const counts = [...(await cluster.holders()).values()].map(({ length }) => length)
    expect(counts.sort()).toEqual([1, 1, 2, 2])
  }
  const [, follower] = await cluster.healthy()
  await things.expectDefinitions(brokerOf(follower))
  await things.expectMessages(brokerOf(follower))
  expect(cluster.logs().filter((line) => line.includes('[error]'))).toEqual([])
})
