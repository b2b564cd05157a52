// What a client is told whose login is refused. It depends on the reason alone, not on names that
// clients and operators have chosen. The answers are those of RabbitMQ 4.0.5, with two exceptions: for
// a full vhost, STOMP says there that access is denied, and the stream protocol knows no such limit;
// and AMQP 1.0 loses its connection there without a word, as long as it is not open.

import { mkdtemp, rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import type { Broker } from '../support/broker.ts'
import { startNode, startWarren } from '../support/broker.ts'
import { HttpApi } from '../support/http-api.ts'
import { connectPacket, RawMqtt } from '../support/mqtt-clients.ts'
import { StompClient } from '../support/stomp-client.ts'
import { Command, plain, StreamPeer, text, u32 } from '../support/stream-peer.ts'

type Told = string | number | undefined

interface Protocol {
  readonly name: string
  /** Logs in, and gives what the client is told. */
  readonly refusal: (broker: Broker, login: Login) => Promise<Told>
  readonly wrongPassword: Told
  /** The password was right, but the user may come from this machine only. */
  readonly notFromHere: Told
  readonly noVhost: (vhost: string) => Told
  readonly noAccess: (vhost: string) => Told
  readonly limit: Told
}

interface Login {
  readonly user: string
  readonly password: string
  readonly vhost: string
  /** What is sent ahead of the protocol. */
  readonly before: string
}

const protocols: readonly Protocol[] = [
  {
    name: 'amqp',
    refusal: async (broker, { user, password, vhost, before }) => {
      const peer = new Amqp10Peer(broker)
      try {
        peer.raw(Buffer.from(before))
        await peer.login({ user, password })
        peer.send(0, 'open', { containerId: 'test', hostname: `vhost:${vhost}` })
        // The close need not wait for a client that goes on.
        peer.send(0, 'begin', { nextOutgoingId: 0, incomingWindow: 1, outgoingWindow: 1 })
        return (await peer.expect('close')).performative.error?.condition
      } catch (error) {
        return String(error)
      } finally {
        peer.destroy()
      }
    },
    wrongPassword: 'Error: sasl-outcome 1',
    notFromHere: 'Error: sasl-outcome 1',
    noVhost: () => 'amqp:unauthorized-access',
    noAccess: () => 'amqp:unauthorized-access',
    limit: 'amqp:resource-limit-exceeded',
  },
  {
    name: 'mqtt',
    refusal: async (broker, { user, password, vhost, before }) => {
      const raw = await RawMqtt.connect(broker.portOf('mqtt'), 5)
      try {
        raw.write(Buffer.from(before))
        const username = `${vhost}:${user}`
        raw.send(connectPacket(5, { username, password: Buffer.from(password) }))
        return (await raw.packet('connack')).reasonCode
      } finally {
        raw.close()
      }
    },
    wrongPassword: 0x86,
    notFromHere: 0x87,
    noVhost: () => 0x86,
    noAccess: () => 0x87,
    limit: 0x97,
  },
  {
    name: 'stomp',
    refusal: async (broker, { user, password, vhost, before }) => {
      const client = await StompClient.open(broker.portOf('stomp'))
      try {
        client.raw(before)
        const headers = { login: user, passcode: password, host: vhost }
        client.send('CONNECT', { 'accept-version': '1.2', ...headers })
        const error = await client.expect('ERROR')
        return `${error.headers['message']}: ${error.body}`
      } finally {
        client.destroy()
      }
    },
    wrongPassword: "Bad CONNECT: Access refused for user 'guest'",
    notFromHere: 'Bad CONNECT: non-loopback access denied',
    noVhost: (vhost) => `Bad CONNECT: Virtual host '${vhost}' access denied`,
    noAccess: (vhost) => `Bad CONNECT: Virtual host '${vhost}' access denied`,
    limit:
      "Bad CONNECT: access to vhost 'full' refused for user 'guest': connection limit (0) is reached",
  },
  {
    name: 'stream',
    refusal: async (broker, { user, password, vhost, before }) => {
      const socket = connect(broker.portOf('stream'), '127.0.0.1')
      try {
        socket.write(before)
        const peer = new StreamPeer(socket)
        const { code } = await peer.call(Command.authenticate, plain(user, password))
        if (code !== 1) return code
        await peer.next(Command.tune)
        peer.send(Command.tune | 0x8000, u32(1_048_576), u32(0))
        return (await peer.call(Command.open, text(vhost))).code
      } finally {
        socket.destroy()
      }
    },
    wrongPassword: 8,
    notFromHere: 11,
    noVhost: () => 12,
    noAccess: () => 12,
    limit: 12,
  },
]

const names = protocols.map(({ name }) => name)
const others = names.filter((name) => name !== 'amqp')
const guest = { user: 'guest', password: 'guest', vhost: '/', before: '' }

describe('a login is refused', () => {
  let broker: Broker

  beforeAll(async () => {
    broker = await startWarren({ listen: others, admin: true, settings: ['shards=1'] })
    await broker.must({ op: 'addUser', name: 'limited', password: 'limited', tags: [] })
    await broker.must({ op: 'addVhost', name: 'full' })
    const all = { configure: '.*', write: '.*', read: '.*' }
    await broker.must({ op: 'setPermissions', user: 'guest', vhost: 'full', ...all })
    await broker.must({ op: 'setVhostLimits', vhost: 'full', limits: { 'max-connections': 0 } })
  })
  afterAll(() => broker.stop())

  // Many refusals are delayed by three seconds, so the tests wait for them together.
  describe.concurrent.each(protocols)('by $name', ({ refusal, ...told }) => {
    test.each(['missing', 'limited', 'access to vhost'])(
      'to the vhost "%s", which does not exist',
      async (vhost) => {
        expect(await refusal(broker, { ...guest, vhost })).toBe(told.noVhost(vhost))
      },
    )

    test('to a vhost that has all the connections it may have', async () => {
      expect(await refusal(broker, { ...guest, vhost: 'full' })).toBe(told.limit)
    })

    test('to a vhost in which the user has no permissions', async () => {
      const login = { ...guest, user: 'limited', password: 'limited' }
      expect(await refusal(broker, login)).toBe(told.noAccess('/'))
    })

    test('with a wrong password', async () => {
      expect(await refusal(broker, { ...guest, password: 'limit' })).toBe(told.wrongPassword)
    })
  })
})

describe('guest comes from another machine', () => {
  let broker: Broker
  const far = { ...guest, before: 'PROXY TCP4 192.0.2.1 192.0.2.2 5000 5001\r\n' }

  beforeAll(async () => {
    const settings = others.map((name) => `${name}.proxy_protocol=true`)
    settings.push('shards=1', 'proxy_protocol=true')
    broker = await startWarren({ listen: others, settings })
  })
  afterAll(() => broker.stop())

  test.concurrent.each(protocols)(
    'by $name: hears why if the password is right',
    async (protocol) => {
      expect(await protocol.refusal(broker, far)).toBe(protocol.notFromHere)
      const told = await protocol.refusal(broker, { ...far, password: 'wrong' })
      expect(told).toBe(protocol.wrongPassword)
    },
  )
})

describe('default_pass is set after the first start, and guest is let in from anywhere', () => {
  let broker: Broker
  let dataDir: string
  const far = { ...guest, before: 'PROXY TCP4 192.0.2.1 192.0.2.2 5000 5001\r\n' }

  beforeAll(async () => {
    dataDir = await mkdtemp(join(tmpdir(), 'warren-test-'))
    const settings = others.map((name) => `${name}.proxy_protocol=true`)
    settings.push('shards=1', 'proxy_protocol=true')
    await (await startNode({ dataDir, settings: ['shards=1'] })).stop()
    // The entry point of the container adds the second variable to the first.
    const env = { RABBITMQ_DEFAULT_PASS: 's3cret', WARREN_LOOPBACK_USERS_GUEST: 'false' }
    broker = await startNode({ dataDir, listen: [...others, 'http'], settings, env })
  })
  afterAll(async () => {
    await broker.stop()
    await rm(dataDir, { recursive: true })
  })

  test.concurrent.each(protocols)('by $name: the old password stays local', async (protocol) => {
    expect(await protocol.refusal(broker, far)).toBe(protocol.notFromHere)
  })

  test('a new password counts from anywhere', async () => {
    const user = { password: 's3cret', tags: 'administrator' }
    expect((await new HttpApi(broker).put('/users/guest', user)).status).toBe(204)
    const [{ noVhost, refusal }] = protocols as [Protocol]
    const login = { ...far, password: 's3cret', vhost: 'missing' }
    expect(await refusal(broker, login)).toBe(noVhost('missing'))
  })
})
