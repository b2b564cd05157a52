// Attacks below the protocols: sockets that never finish, frames that never end or are empty, and broken TLS.

import assert from 'node:assert'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { connect } from 'node:tls'
import { amqp091 } from '../fuzz/seeds/amqp091.ts'
import { stomp } from '../fuzz/seeds/stomp.ts'
import { encodeMethod, PROTOCOL_HEADER } from '../support/amqp-wire.ts'
import { SASL_HEADER } from '../support/amqp10-peer.ts'
import { throughCluster } from '../support/broker.ts'
import {
  clientHello,
  keyUpdates,
  lastFlight,
  tapped,
  tinyRecords,
} from '../support/held-handshake.ts'
import { eventually, pause } from '../support/wait.ts'
import { httpRequest, paced, upgradeRequest } from './requests.ts'
import type { Attack, ListenerName, Target } from './target.ts'
import { listeners } from './target.ts'

type Opening = readonly [listener: ListenerName, ...parts: (string | Buffer)[]]

const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(' ', ''), 'hex')
const tenThousandFrames = Buffer.alloc(60_000, hex('82 80 00000000'))

/** Opens sockets, and waits until the broker has closed them. With `drips`, each sends a byte every 3 s. */
async function outwait(
  target: Target,
  count: number,
  openings: readonly Opening[],
  drips = false,
): Promise<string> {
  const before = target.openFiles()
  const sockets = await paced(count, count / 4, (index) => {
    const [listener, ...parts] = openings[index % openings.length] as Opening
    const socket = target.dial(listener)
    for (const part of parts) socket.write(part)
    return socket
  })
  const most = target.openFiles() - before
  const start = performance.now()
  const seconds = (): number => Math.round((performance.now() - start) / 1000)
  // In a cluster, the timeout of an HTTP client begins when it has had its turn to be forwarded.
  const secondsMax = throughCluster ? 90 : 40
  for (let left = most; left > 5; left = target.openFiles() - before) {
    assert(seconds() < secondsMax, `${left} sockets are still open after ${secondsMax} s`)
    await (drips ? paced(count, count / 3, (index) => sockets[index]?.write('a')) : pause(1000))
  }
  return `${count} sockets, ${Math.max(0, most)} open at once, all closed after ${seconds()} s`
}

export const halfOpenSockets: Attack = (target) =>
  outwait(target, 10_000, [
    ...listeners.map((listener): Opening => [listener]),
    ['amqp', 'no protocol'],
    ['http', httpRequest('GET /api/overview')],
    ['http/web-stomp', upgradeRequest()],
    ['http/web-stomp', upgradeRequest('/refused')],
  ])

const unfinished: readonly Opening[] = [
  ['amqp', PROTOCOL_HEADER, hex('01 0000 00000fff')],
  ['amqp', SASL_HEADER, hex('000001ff 0201 0000')],
  ['amqp/ssl', hex('16 0301 0fff')],
  ['mqtt', hex('10 ff0f')],
  ['stomp', 'CONNECT\nlogin:'],
  ['stream', hex('00000fff')],
  ['http', 'GET / HTTP/1.1\r\nX: '],
  ['http', httpRequest('POST /api/login', 'Content-Type: text/plain', 'Content-Length: 9999')],
  ['http', httpRequest('PUT /api/users/a', 'Content-Length: 9999')],
  ['http/web-mqtt', upgradeRequest(), hex('82 fe 0fff 00000000')],
]

export const slowSockets: Attack = (target) => outwait(target, 10_000, unfinished, true)

/** Each announces 9 MB or more before any login, and sends 8 MB. */
export const hugeFrames: Attack = (target) => {
  const post = httpRequest(
    'POST /missing',
    'Content-Type: application/json',
    'Content-Length: 9000000',
  )
  const heads: readonly Opening[] = [
    ['amqp', PROTOCOL_HEADER, hex('01 0000 00ffffff')],
    ['amqp', SASL_HEADER, hex('00ffffff 0201 0000')],
    ['mqtt', hex('10 ffffff07')],
    ['stomp', 'CONNECT\ncontent-length:9000000\n\n'],
    ['stream', hex('00ffffff')],
    ['http', 'GET / HTTP/1.1\r\nX: '],
    ['http', post],
    ['http/prometheus', post],
    ['http/web-mqtt', upgradeRequest(), hex('82 ff 0000000000ffffff 00000000')],
    ['http/web-stomp', upgradeRequest(), hex('82 ff 0000000000ffffff 00000000')],
  ]
  const filler = Buffer.alloc(8_000_000, 'a')
  return outwait(
    target,
    500,
    heads.map((head): Opening => [...head, filler]),
  )
}

/** Records a session that declares a queue, and sends it again: whole, cut at every byte, and damaged. */
export const brokenTls: Attack = async (target) => {
  const queue = '/queues/%2F/replayed'
  let count = 0
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const sent: Buffer[] = []
    const raw = target.dial('amqp/ssl')
    const socket = tapped(raw, (chunk, done) => {
      sent.push(chunk)
      raw.write(chunk, done)
    })
    const secure = connect({ socket, maxVersion, rejectUnauthorized: false }).resume()
    await once(secure, 'secureConnect')
    secure.write(
      Buffer.concat([...amqp091.login, encodeMethod(1, 'queue.declare', { queue: 'replayed' })]),
    )
    await eventually(
      'the queue is declared',
      async () => (await target.api.delete(queue)).status === 204,
    )
    raw.destroy()
    const session = Buffer.concat(sent)
    await target.exchange('amqp/ssl', session)
    await paced(session.length, 200, (at) =>
      Promise.all([
        target.exchange('amqp/ssl', session.subarray(0, at)),
        target.exchange('https', session.with(at, 0xff)),
      ]),
    )
    count += 1 + 2 * session.length
    assert.equal((await target.api.get(queue)).status, 404, 'a replay has declared the queue')
  }
  return `${count} replayed, truncated or damaged sessions at 400 a second; none had an effect`
}

/** Begins a conversation, and returns the bytes that are to be sent in the burst. */
type Begin = (socket: Socket) => Buffer | Promise<Buffer>

function allButLastByte(request: Buffer): Begin {
  return (socket) => {
    socket.write(request.subarray(0, -1))
    return request.subarray(-1)
  }
}

const loginInDrops: Begin = async (socket) => {
  const login = Buffer.concat(amqp091.login)
  for (let i = 0; i < PROTOCOL_HEADER.length - 1; i++) {
    socket.write(login.subarray(i, i + 1))
    await pause(200)
  }
  return login.subarray(PROTOCOL_HEADER.length - 1)
}

const beforeEmptyFrames: Begin = async (socket) => {
  socket.write(upgradeRequest())
  await once(socket, 'data')
  return tenThousandFrames
}

/** Opens sockets at leisure, and then has all of them ask for the same costly step at one moment. */
export async function burst(
  target: Target,
  count: number,
  listener: ListenerName,
  begin: Begin,
): Promise<void> {
  const begun = await paced(count, Math.max(1000, count / 4), async () => {
    const socket = target.dial(listener)
    return { socket, rest: await begin(socket) }
  })
  await pause(500)
  // The broker closes those that have waited for too long.
  await Promise.all(
    begun.map(({ socket, rest }) => {
      if (socket.readableEnded || socket.destroyed) return undefined
      return new Promise((done) =>
        socket.on('data', done).on('end', done).on('close', done).write(rest),
      )
    }),
  )
  for (const { socket } of begun) socket.destroy()
}

export const bursts: Attack = async (target) => {
  const count = 1000
  await burst(target, count, 'amqp/ssl', allButLastByte(await clientHello()))
  await burst(target, count, 'amqp/ssl', (socket) => lastFlight(socket, 'TLSv1.2'))
  await burst(target, count, 'http/web-stomp', allButLastByte(Buffer.from(upgradeRequest())))
  await burst(target, count, 'amqp', loginInDrops)
  await burst(target, count, 'http/web-mqtt', beforeEmptyFrames)
  return `${count} at one moment of each: first and last steps of TLS, WebSocket upgrades, logins, and 10,000 empty WebSocket frames`
}

/** A client chooses the group for the key exchange, and can send the same first step again and again. */
export const costlyGroups: Attack = async (target) => {
  const count = 100
  const groups = ['ffdhe8192', 'P-521']
  for (const ecdhCurve of groups)
    await burst(target, count, 'amqp/ssl', allButLastByte(await clientHello({ ecdhCurve })))
  return `${count} first steps of TLS at one moment with each of ${groups.join(' and ')}`
}

/** Begins TLS handshakes on a port between the nodes of a cluster, without knowing its secret. */
export function clusterHandshakes(listener: 'links' | 'routes'): Attack {
  return async (target) => {
    const count = 10_000
    const hello = await clientHello(
      listener === 'links'
        ? { ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', maxVersion: 'TLSv1.2', pskCallback: () => null }
        : {},
    )
    await burst(target, count, listener, allButLastByte(hello))
    return `${count} first steps of TLS at one moment`
  }
}

/** Ten times as many sockets as in `bursts`, none of which logs in. */
export const crowd: Attack = async (target) => {
  const count = 10_000
  const unfinishedLogin = Buffer.concat([hex('10 ffff03'), Buffer.alloc(60_000)])
  await burst(target, count, 'amqp', allButLastByte(PROTOCOL_HEADER))
  await burst(target, count, 'http/web-stomp', allButLastByte(Buffer.from(upgradeRequest())))
  await burst(target, count, 'http/web-mqtt', beforeEmptyFrames)
  await burst(target, count, 'mqtt', () => unfinishedLogin)
  return `${count} at one moment of each: AMQP headers, WebSocket upgrades, 10,000 empty frames, and 60 KB of an MQTT login`
}

/** Each socket sends as many requests, chunks of a body or headers as one read holds. */
export const requestBursts: Attack = async (target) => {
  const requests = Buffer.from(httpRequest('GET /api/whoami').repeat(1200))
  const chunks = Buffer.from(
    httpRequest('POST /api/login', 'Transfer-Encoding: chunked') + '1\r\na\r\n'.repeat(10_000),
  )
  const headers = Buffer.from(upgradeRequest('/ws', ...new Array(5000).fill('a:')))
  await burst(target, 10_000, 'http', () => requests)
  await burst(target, 1000, 'http/web-stomp', () => requests)
  await burst(target, 1000, 'http/web-stomp', () => chunks)
  await burst(target, 1000, 'http/web-stomp', () => headers)
  return '1200 HTTP requests on each of 10,000 sockets at one moment; the same, 10,000 chunks and 5000 headers on 1000 for WebSockets'
}

/** Sends the beginning of a frame with one byte in each TLS record, and then key updates. OpenSSL takes those as they come. */
export const tlsRecords: Attack = async (target) => {
  const bytes = Buffer.concat([PROTOCOL_HEADER, hex('01 0000 00000fff'), Buffer.alloc(1000)])
  const count = 100
  await sendAtOnce(target, count, (socket) => tinyRecords(socket, bytes))
  await sendAtOnce(target, count, (socket) => keyUpdates(socket, 1000))
  return `${count} sockets that each send ${bytes.length} TLS records at one moment, and then 1000 key updates`
}

/** The same records from a user, who sends heartbeats in them. */
export const recordsOfUser: Attack = async (target) => {
  const heartbeats = Buffer.alloc(2000, hex('08 0000 00000000 ce'))
  const count = 200
  await sendAtOnce(target, count, (socket) =>
    tinyRecords(socket, heartbeats, Buffer.concat(amqp091.login)),
  )
  return `${count} connections of a user that each send ${heartbeats.length} TLS records at one moment`
}

/** Opens sockets to the listener for TLS. When all are prepared, each sends what `prepare` has returned. */
async function sendAtOnce(
  target: Target,
  count: number,
  prepare: (socket: Socket) => Promise<Buffer>,
): Promise<void> {
  const sockets = Array.from({ length: count }, () => target.dial('amqp/ssl'))
  const records = await Promise.all(sockets.map(prepare))
  await Promise.all(
    sockets.map(
      (socket, i) => new Promise((done) => socket.end(records[i] as Buffer).on('close', done)),
    ),
  )
}

/** Logs in over many WebSockets, and then sends empty frames over all of them at once. */
export const emptyFrames: Attack = async (target) => {
  const sockets = await paced(200, 200, async () => {
    const socket = target.dial('http/web-stomp')
    socket.write(upgradeRequest())
    await once(socket, 'data')
    const login = Buffer.concat(stomp.login)
    socket.write(Buffer.concat([Buffer.of(0x82, 0xfe, 0, login.length, 0, 0, 0, 0), login]))
    assert.match(String(await once(socket, 'data')), /CONNECTED/)
    return socket
  })
  await Promise.all(sockets.map((socket) => once(socket.end(tenThousandFrames), 'close')))
  return `${sockets.length} WebSockets of a user that each send 10,000 empty frames at one moment`
}
