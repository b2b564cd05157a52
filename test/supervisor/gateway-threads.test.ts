// Several gateways serve the ports of AMQP, and the system chooses one for each client. Clients must not notice that.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:tls'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { externalBroker, printed, startNode } from '../support/broker.ts'
import type { Certificates } from '../support/certificates.ts'
import { makeCertificates } from '../support/certificates.ts'
import { Clients, consume } from '../support/clients.ts'
import { freePort } from '../support/free-port.ts'
import { HttpApi } from '../support/http-api.ts'
import { childrenOf } from '../support/process-tree.ts'
import { eventually } from '../support/wait.ts'

const suite = describe.runIf(externalBroker() === undefined && process.platform === 'linux')
/** So many clients all reach the same of four threads once in a billion runs. */
const clientCount = 16

function listenersOn(port: number): number {
  const hex = port.toString(16).toUpperCase().padStart(4, '0')
  return readFileSync('/proc/net/tcp', 'latin1').split(`:${hex} 00000000:0000 0A`).length - 1
}

async function startForTest(...settings: string[]): Promise<Broker> {
  const broker = await startNode({ settings })
  onTestFinished(() => broker.stop())
  return broker
}

suite('four threads for AMQP', () => {
  let broker: Broker
  let clients: Clients
  let certificates: Certificates

  beforeAll(async () => {
    certificates = makeCertificates('client')
    const settings = [
      'gateways.amqp.workers=4',
      'shards=2',
      'shard_thread=own',
      'login_throttle.exempt=none',
      `listeners.ssl.local=127.0.0.1:${await freePort()}`,
      `ssl_options.certfile=${certificates.serverCertFile}`,
      `ssl_options.keyfile=${certificates.serverKeyFile}`,
      `ssl_options.cacertfile=${certificates.caFile}`,
      `ssl_options.crlfile=${certificates.writeRevocations(false)}`,
      'ssl_options.verify=verify_peer',
      'ssl_options.fail_if_no_peer_cert=false',
    ]
    broker = await startNode({ settings, listen: ['http'] })
    clients = new Clients(broker)
  })

  afterEach(() => clients.tidy())

  afterAll(async () => {
    await clients.close()
    await broker.stop()
    certificates.remove()
  })

  it('keep a second broker from starting on their port', async () => {
    expect(listenersOn(broker.port)).toBe(4)
    const second = startForTest(
      'gateways.amqp.workers=4',
      `listeners.tcp.local=127.0.0.1:${broker.port}`,
    )
    await expect(second).rejects.toThrow(/cannot listen on .*EADDRINUSE/)
  })

  it('resume each other’s TLS sessions, but none from before a revocation', async () => {
    const address = { host: '127.0.0.1', port: broker.portOf('amqp/ssl'), ca: certificates.ca }
    const expectResumption = async (outdated?: Buffer): Promise<Buffer> => {
      const first = connect({ ...address, session: outdated }).resume()
      const issued = once(first, 'session')
      await once(first, 'secureConnect')
      expect(first.isSessionReused()).toBe(false)
      const [session] = await issued
      first.destroy()
      for (let i = 0; i < clientCount; i++) {
        const next = connect({ ...address, session })
        await once(next, 'secureConnect')
        expect(next.isSessionReused()).toBe(true)
        next.destroy()
      }
      return session
    }
    const before = await expectResumption()
    certificates.writeRevocations(true)
    broker.process?.kill('SIGHUP')
    const reloads = (): number => broker.process?.output().match(/files read again/g)?.length ?? 0
    await eventually('all threads have read the list', () => reloads() >= 4)
    await expectResumption(before)
  })

  it('keep an exclusive queue to its connection, and bring replies to it', async () => {
    const owner = await clients.channel()
    const { queue } = await owner.assertQueue('', { exclusive: true })
    const inbox = await consume(owner, queue)
    for (let i = 0; i < clientCount; i++) {
      const other = await clients.channel()
      other.sendToQueue(queue, Buffer.from('reply'))
      await expect(other.checkQueue(queue)).rejects.toThrow('405')
    }
    expect(await inbox.bodies(clientCount)).toHaveLength(clientCount)
  })

  it('show all their connections in the HTTP API', async () => {
    for (let i = 0; i < clientCount; i++) await clients.connect()
    const listed = await new HttpApi(broker).get('/connections')
    expect(listed.body.length).toBeGreaterThanOrEqual(clientCount)
  })

  it('count wrong passwords together', async () => {
    for (let i = 0; i < 11; i++)
      await expect(clients.connect({ user: 'nobody', password: `guess ${i}` })).rejects.toThrow(
        '403',
      )
    await printed(broker, 'login is throttled')
  })
})

suite('several gateways for AMQP', () => {
  it('are one if the system is to choose a port', async () => {
    const broker = await startForTest('gateways.amqp.workers=4', 'listeners.tcp.local=127.0.0.1:0')
    expect(broker.process?.output().match(/listening: amqp/g)).toHaveLength(1)
  })

  it('join the others on their port again after a crash', async () => {
    const broker = await startForTest('gateways.amqp.workers=2', 'gateways.amqp.isolation=process')
    const gateways = (): number[] => childrenOf(broker.process?.pid ?? 0)
    expect(gateways()).toHaveLength(2)
    for (const pid of gateways()) {
      process.kill(pid, 'SIGKILL')
      await eventually('it has ended', () => !gateways().includes(pid))
      await eventually('another one listens', () => listenersOn(broker.port) === 2)
    }
  })
})
