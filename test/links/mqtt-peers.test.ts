// MQTT bridges with other brokers, and with kill -9. `npm test` leaves these out; test/clients/mqtt-bridges.sh
// runs them.

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { accepts } from '../../bench/peers/broker.ts'
import { freePort } from '../support/free-port.ts'
import { HttpApi } from '../support/http-api.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'
import type { Bridged } from './bridged.ts'
import { bridged, bridgesToAnyBroker, listenerOf, publish, until } from './bridged.ts'
import { numbered, Site } from './site.ts'

const { WARREN_TEST_MOSQUITTO: program = '', WARREN_TEST_MQTT_PORT: otherPort = '' } = process.env
const listen = ['http', 'mqtt']
const options = { listen, warrenOnly: true, profiles: CORE_PROFILES.slice(0, 1) }

interface Mosquitto {
  readonly port: number
  readonly username: string
  readonly child: ChildProcess
}

async function startMosquitto(lines: readonly string[] = [], given?: number): Promise<Mosquitto> {
  const port = given ?? (await freePort())
  const folder = mkdtempSync(join(tmpdir(), 'warren-mosquitto-'))
  const file = join(folder, 'mosquitto.conf')
  writeFileSync(
    file,
    [
      `listener ${port} 127.0.0.1`,
      'allow_anonymous true',
      'max_queued_messages 0',
      'set_tcp_nodelay true',
      ...lines,
      '',
    ].join('\n'),
  )
  const child = spawn(program, ['-c', file], { stdio: 'ignore' })
  onTestFinished(() => {
    child.kill('SIGKILL')
    rmSync(folder, { recursive: true })
  })
  await eventually('mosquitto listens', () => accepts(port))
  return { port, username: 'guest', child }
}

describe.skipIf(otherPort === '')('a broker that runs', () => {
  describeBrokers(
    'a bridge to it',
    (use) =>
      bridgesToAnyBroker(() =>
        bridged(use().broker, { port: Number(otherPort), username: 'guest' }),
      ),
    options,
  )
})

describe.skipIf(program === '')('mosquitto', () => {
  describeBrokers(
    'a bridge to it',
    (use) => {
      const open = async (lines?: readonly string[]): Promise<Bridged> =>
        bridged(use().broker, await startMosquitto(lines))

      bridgesToAnyBroker(open)

      it('keeps to its limits, and rejects what is too large', async () => {
        const { far, near, set, site } = await open([
          'max_qos 0',
          'retain_available false',
          'max_packet_size 1000',
        ])
        await set({ topics: 'a out 2' })
        await far.client.subscribeAsync('a')
        await publish(near, 'a', ['x'.repeat(1000)], 2)
        await near.client.publishAsync('a', 'small', { qos: 2, retain: true })
        expect(await until(far, 'small')).toEqual(['small'])
        await site.status('mqtt-bridges', {
          state: 'running',
          rejected: 1,
          reason: expect.stringContaining('packet too large'),
        })
      })

      it('notices when it hangs, and subscribes again when it has lost its sessions', async () => {
        const remote = await startMosquitto()
        const { connect, near, set, site } = await bridged(use().broker, remote)
        await set({ topics: 'a both 2', keepalive: 1 })
        remote.child.kill('SIGSTOP')
        await near.client.publishAsync('a', 'waited', { qos: 2, retain: true })
        await site.status('mqtt-bridges', { reason: expect.stringContaining('missed heartbeats') })
        remote.child.kill('SIGKILL')
        await once(remote.child, 'exit')
        const far = await connect(await startMosquitto([], remote.port))
        for (const { client } of [near, far]) await client.subscribeAsync('a', { qos: 1 })
        await until(far, 'waited')
        await publish(far, 'a', ['back'], 2)
        await until(near, 'back')
      })

      it.each(['mqttv311', 'mqttv50'])(
        "is not needed for mosquitto's own bridge, by %s",
        async (version) => {
          const site = await Site.on(use().broker)
          const warren = listenerOf(site)
          const { connect, far } = await open([
            'connection warren',
            `address 127.0.0.1:${warren.port}`,
            `remote_username ${warren.username}`,
            'remote_password guest',
            `bridge_protocol_version ${version}`,
            'topic a both 1',
          ])
          await site.bindingKeys('amq.topic', ['a'])
          const near = await connect(warren)
          for (const { client } of [near, far])
            await client.subscribeAsync('a', { qos: 1, nl: true })
          await publish(far, 'a', ['ping'])
          await until(near, 'ping')
          await publish(near, 'a', ['pong'])
          expect(await until(far, 'pong')).toEqual(['pong'])
        },
      )
    },
    options,
  )

  const data = keptData()

  it('and Warren get each message of QoS 2 once, although Warren is killed again and again', async () => {
    const uri = `mqtt://127.0.0.1:${(await startMosquitto()).port}`
    let broker = await data.start({ listen })
    const clients = new MqttClients(broker)
    onTestFinished(() => clients.tidy())
    // Messages come to Warren by one bridge and go back by the other.
    for (const [name, topics] of Object.entries({
      in: 'a in 2 "" sent/',
      out: 'a out 2 "" back/',
    })) {
      await new HttpApi(broker).put(`/parameters/mqtt-bridge/%2F/${name}`, {
        value: { uri, topics },
      })
    }
    const states = async (): Promise<unknown> =>
      (await new HttpApi(broker).get('/mqtt-bridges')).body
    await expect.poll(states).toMatchObject([{ state: 'running' }, { state: 'running' }])
    const far = await clients.connect({}, uri)
    await far.client.subscribeAsync('back/a', { qos: 1 })
    const payloads = numbered(6000)
    for (let at = 0; at < payloads.length; at += 1000) {
      const sent = publish(far, 'sent/a', payloads.slice(at, at + 1000), 2)
      await until(far, String(at + 100))
      await Promise.all([killed(broker), sent])
      broker = await data.start({ listen })
    }
    expect(await until(far, '5999')).toEqual(payloads)
  })
})
