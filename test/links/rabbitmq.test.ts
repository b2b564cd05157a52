// Every kind of link with a real RabbitMQ at the other end, in both directions: `.ci/nightly links`. It
// starts a RabbitMQ as the benchmarks do (bench/peers/rabbitmq.ts says how to get one), and needs jq.

import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Broker as Peer } from '../../bench/peers/broker.ts'
import { findRabbitmq, startRabbitmq } from '../../bench/peers/rabbitmq.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { isNightly } from '../support/nightly.ts'
import { federationOfAnyBroker, ringsOfAnyBroker, shovelsOfAnyBroker } from './any-broker.ts'
import { restartableWarren, surviveFaults } from './faults.ts'
import { linksLoseNothing } from './losses.ts'
import { Site } from './site.ts'
import { shovelsFromStreams } from './stream-sources.ts'

function startPeer(hasPlugins: boolean): Promise<Peer> {
  const installation = findRabbitmq(process.env)
  if (installation === undefined) throw new Error('no RabbitMQ: see bench/peers/rabbitmq.ts')
  return startRabbitmq(installation, hasPlugins)
}

describe.runIf(isNightly)('with RabbitMQ', () => {
  let peer: Peer
  let rabbit: Broker
  let warren: Broker

  beforeAll(async () => {
    peer = await startPeer(true)
    warren = await startWarren({ listen: ['http'] })
    const { managementPort = 0, port } = peer.target
    rabbit = {
      ...warren,
      port,
      portOf: () => managementPort,
      process: undefined,
      stop: () => peer.stop(),
    }
  })
  afterAll(() => Promise.all([warren?.stop(), peer?.stop()]))

  describe('links of Warren', () => {
    shovelsOfAnyBroker(() => [warren, rabbit])
    federationOfAnyBroker(() => [warren, rabbit])
    shovelsFromStreams(() => [warren, rabbit])
    ringsOfAnyBroker(() => [warren, rabbit])
    linksLoseNothing(() => [warren, rabbit])
  })

  describe('links of RabbitMQ', () => {
    shovelsOfAnyBroker(() => [rabbit, warren])
    federationOfAnyBroker(() => [rabbit, warren])
  })

  it('an upstream needs no plugin, and max-hops holds without it', async () => {
    const plain = await startPeer(false)
    onTestFinished(() => plain.stop())
    const far = new Clients({ ...rabbit, port: plain.target.port })
    const near = await Site.on(warren)
    await near.fill('q')
    await near.channel.bindQueue('q', 'amq.fanout', '')
    await near.set('federation-upstream', 'hub', { uri: far.url() })
    await near.setPolicy('^amq.fanout$', { 'federation-upstream': 'hub' })
    await near.status('federation-links', { status: 'running' })
    const channel = await far.channel()
    channel.publish('amq.fanout', '', Buffer.from('old'), { headers: { 'x-received-from': [{}] } })
    channel.publish('amq.fanout', '', Buffer.from('new'))
    expect(await near.texts('q', 1)).toEqual(['new'])
  })

  it('links lose nothing in crashes of either broker', async () => {
    const far = { broker: rabbit, restart: async () => void (await peer.restart()) }
    await surviveFaults({ near: await restartableWarren('near', ['http']), far }, 1, 1000)
  })
})
