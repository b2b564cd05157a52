// Each test fails if Node.js drops or changes the undocumented part that it names.

import { once } from 'node:events'
import { fstatSync, readSync, writeSync } from 'node:fs'
import { Server as HttpServer } from 'node:http'
import type { AddressInfo, Server, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { setImmediate as nextRound } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'
import { connect as connectTls, createServer as createTlsServer } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { loadConfig } from '../../../core/node/config/load.ts'
import { Authority } from '../../../core/node/config/x509.ts'
import { examine } from '../../../core/node/doctor/doctor.ts'
import * as internals from '../../../shared/system/node-internals.ts'
import { amqpOnly } from '../../support/listeners.ts'
import { PATIENCE_MS } from '../../support/wait.ts'

const { certificate: cert, key } = Authority.forDevelopment(1).forServer(['localhost'])

async function listen(server: Server = createServer({ pauseOnConnect: true })) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { server, port: (server.address() as AddressInfo).port }
}

function closing<S extends Socket>(socket: S): S {
  onTestFinished(() => void socket.destroy())
  return socket.on('error', () => {})
}

/** The accepted socket has not begun to read. */
async function pair(dial: (port: number) => Socket = (port) => connect(port, '127.0.0.1')) {
  const { server, port } = await listen()
  const client = closing(dial(port))
  const [accepted] = await once(server, 'connection')
  return { client, accepted: closing<Socket>(accepted) }
}

/** The handshake has just begun. */
async function tlsPair() {
  const { client, accepted } = await pair((port) =>
    connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false }),
  )
  const server = createTlsServer({ cert, key })
  const secure = internals.catchTlsSocket(() => server.emit('connection', accepted)) as TLSSocket
  return { client, accepted, secure: closing(secure), shown: once(server, 'secureConnection') }
}

/** On loopback, a socket that reads has the bytes within a round or two after their write. */
async function send(client: Socket, text: string): Promise<void> {
  await new Promise((done) => client.write(text, done))
  for (let round = 0; round < 3; round++) await nextRound()
}

test('this Node.js lacks nothing', async () => {
  expect(internals.missingInternals((await listen()).server)).toEqual([])
})

test('a missing part is reported by the doctor, and keeps listeners from opening', async () => {
  const { server } = await listen()
  const stream = Object.getPrototypeOf(Object.getPrototypeOf(Reflect.get(server, '_handle')))
  const { useUserBuffer } = stream
  stream.useUserBuffer = undefined
  onTestFinished(() => void Object.assign(stream, { useUserBuffer }))
  expect(await examine(loadConfig({ env: amqpOnly, set: [] }))).toContainEqual(
    expect.objectContaining({
      severity: 'unsafe',
      code: 'node_internal_missing',
      text: expect.stringContaining('Socket._handle.useUserBuffer'),
    }),
  )
  expect(() => internals.interceptAccepts(server, () => {})).toThrow(
    'lacks Socket._handle.useUserBuffer',
  )
})

test('onconnection: a connection becomes a socket only when it is set up, and can be refused', async () => {
  const { server, port } = await listen()
  const onSocket = vi.fn(closing)
  const waiting: [internals.Accepted, () => void][] = []
  server.on('connection', onSocket)
  internals.interceptAccepts(server, (client, setUp) => waiting.push([client, setUp]))
  const clients = [1, 2].map(() => closing(connect(port, '127.0.0.1')).resume())
  await expect.poll(() => waiting.length).toBe(2)
  expect(waiting.map(([{ fd }]) => fstatSync(fd).isSocket())).toEqual([true, true])
  expect(onSocket).not.toHaveBeenCalled()
  waiting[0]?.[0].close()
  waiting[1]?.[1]()
  expect(onSocket).toHaveBeenCalledOnce()
  await Promise.any(clients.map((client) => once(client, 'close')))
})

test('fd: it is that of the connection, and negative after the close', async () => {
  const { client, accepted } = await pair()
  writeSync(internals.descriptorOf(accepted), 'direct')
  expect(String(await once(client, 'data'))).toBe('direct')
  expect(internals.descriptorOf(accepted.destroy())).toBe(-1)
})

test('writeQueueSize: it falls while a large write below TLS advances', async () => {
  const { client, accepted, secure, shown } = await tlsPair()
  await shown
  const written = new Promise((done) => secure.write(Buffer.alloc(16 * 2 ** 20), done))
  await expect.poll(() => internals.unsentBytesOf(accepted)).toBeGreaterThan(0)
  const sizes = new Set<number | undefined>()
  client.on('data', () => sizes.add(internals.unsentBytesOf(accepted)))
  await written
  expect(sizes.size).toBeGreaterThan(2)
  expect(internals.unsentBytesOf(accepted)).toBe(0)
})

test('_init and _parent: the socket of a TLS server is known before its handshake', async () => {
  const { accepted, secure, shown } = await tlsPair()
  expect((await shown)[0]).toBe(secure)
  expect(internals.socketBelow(secure)).toBe(accepted)
  expect(internals.socketBelow(accepted)).toBeUndefined()
})

test.each(['TCP', 'TLS'])('readStop, readStart and reading: %s is held', async (kind) => {
  const tls = kind === 'TLS' ? await tlsPair() : undefined
  const { client, accepted } = tls ?? (await pair())
  await tls?.shown
  const reader = (tls?.secure ?? accepted).resume()
  await nextRound()
  const onData = vi.fn()
  reader.on('data', onData)
  internals.stopReading(accepted)
  await send(client, 'held')
  expect(onData).not.toHaveBeenCalled()
  internals.resumeReading(accepted)
  expect(String(await once(reader, 'data'))).toBe('held')
})

test('reading: a socket that does not want to read is not resumed', async () => {
  const { client, accepted } = await pair()
  internals.stopReading(accepted)
  internals.resumeReading(accepted)
  await send(client, 'unwanted')
  expect(accepted.bytesRead).toBe(0)
})

test('handle and useUserBuffer: an accepted socket reads into a given buffer', async () => {
  const { client, accepted } = await pair()
  const buffer = Buffer.alloc(4)
  const callback = vi.fn(() => true)
  const socket = closing(internals.reopenSocket(accepted, { buffer, callback }) as Socket)
  accepted.destroy()
  client.end('read')
  await once(socket, 'end')
  expect(callback).toHaveBeenCalledExactlyOnceWith(4, buffer)
  expect(String(buffer)).toBe('read')
})

test('parser.onIncoming: the requests behind the next one in a read are skipped', async () => {
  const { client, accepted } = await pair()
  const paths: unknown[] = []
  const server = new HttpServer((request) => paths.push(request.url))
  server.emit('connection', accepted)
  internals.stopAfterNextHead(accepted.resume())
  client.write(['/a', '/b'].map((path) => `GET ${path} HTTP/1.1\r\nHost: h\r\n\r\n`).join(''))
  await once(server, 'request')
  await nextRound()
  expect(paths).toEqual(['/a'])
})

test('receive: OpenSSL gets only what it is fed, until the socket is given back', async () => {
  const { client, secure, shown } = await tlsPair()
  const taken = internals.takeOverReading(secure)
  const hello = Buffer.alloc(16 * 1024)
  // This throws until the hello has come, and for ever if Node.js has read it.
  const size = await vi.waitFor(() => readSync(taken.descriptor, hello), { timeout: PATIENCE_MS })
  taken.feed(hello.subarray(0, size))
  await once(client, 'secureConnect')
  const onSecure = vi.fn()
  secure.on('secure', onSecure)
  await send(client, 'later')
  expect(onSecure).not.toHaveBeenCalled()
  taken.giveBack()
  await shown
  expect(String(await once(secure, 'data'))).toBe('later')
})

test('_write and _writev: writes are seen before they are encrypted', async () => {
  const { client, secure, shown } = await tlsPair()
  await shown
  internals.interceptWrites(
    secure,
    (chunk, encoding, done) => internals.encryptOne(secure, `(${chunk})`, encoding, done),
    (chunks, done) => internals.encryptMany(secure, chunks.toReversed(), done),
  )
  secure.write('a')
  secure.cork()
  secure.write('b')
  secure.end('c')
  expect((await client.toArray()).join('')).toBe('(a)cb')
})

// The limits on strangers replace this public method, but nothing promises that Node.js calls it.
test.each(['TCP', 'TLS'])('push: it gets each read of %s, and the end', async (kind) => {
  const tls = kind === 'TLS' ? await tlsPair() : undefined
  const { client, accepted } = tls ?? (await pair())
  await tls?.shown
  const reader = tls?.secure ?? accepted
  const push = vi.spyOn(reader, 'push')
  client.end('pushed')
  await once(reader.resume(), 'end')
  expect(push.mock.calls.map(([chunk]) => String(chunk))).toEqual(['pushed', 'null'])
})
