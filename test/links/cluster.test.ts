// Links in a cluster of three nodes. It is a part of `.ci/nightly links`.

import { connect } from 'amqplib'
import { expect, it, onTestFinished } from 'vitest'
import { TestCluster } from '../cluster/cluster.ts'
import { startWarren } from '../support/broker.ts'
import { consume } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { isNightly } from '../support/nightly.ts'
import { numbered, Site } from './site.ts'
import { streamShovel } from './stream-sources.ts'

it.runIf(isNightly)('links run on one node, and move when that node is killed', async () => {
  const cluster = new TestCluster()
  const other = await startWarren({ listen: ['http'] })
  onTestFinished(async () => void (await Promise.all([cluster.remove(), other.stop()])))
  const far = await Site.on(other)
  await cluster.plan()
  await cluster.start()
  const [leader, survivor] = await cluster.healthy()
  const api = new HttpApi({ host: leader.host, portOf: () => leader.ports.http })
  // Messages come into the cluster by federation, and leave it by a shovel.
  const channel = await (await connect(leader.url)).on('error', () => undefined).createChannel()
  await channel.assertQueue('through')
  await channel.bindQueue('through', 'amq.fanout', '')
  await far.fill('back')
  const value = {
    'src-uri': 'amqp://',
    'src-queue': 'through',
    ...far.end('dest', 'amqp091', 'back'),
  }
  await api.put('/parameters/shovel/%2F/out', { value })
  await api.put('/parameters/federation-upstream/%2F/in', {
    value: { uri: far.uri, 'prefetch-count': 5 },
  })
  await api.put('/policies/%2F/in', {
    pattern: 'fanout',
    definition: { 'federation-upstream': 'in' },
  })
  await far.bindingKeys('amq.fanout', [''])
  await api.put('/parameters/shovel/%2F/stream', {
    value: await streamShovel(far, 'amqp091', 's'),
  })
  const fromStream = await consume(far.channel, 's.out', { noAck: true })
  await far.publish('', 's', ['a'])
  await fromStream.bodies(1)

  const inbox = await consume(far.channel, 'back', { noAck: true })
  await far.publish('amq.fanout', '', numbered(1000), { persistent: true })
  await inbox.bodies(50)
  await leader.killMachine()
  expect(inbox.messages.length).toBeLessThan(1000)
  for (const body of 'bc') await far.publish('', 's', [body])
  await cluster.until(
    'nothing is skipped',
    async () => new Set(await fromStream.bodies(0)).size === 3,
  )
  await cluster.until('all have come', async () => new Set(await inbox.bodies(0)).size === 1000)
  expect(await (await survivor.api('/shovels')).json()).toMatchObject([
    { state: 'running' },
    { state: 'running' },
  ])
  expect((await far.api.get('/consumers')).body).toHaveLength(4)
})
