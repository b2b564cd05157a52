// Our client of NATS against a scripted server. The tests of clusters use it with real ones.

import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { JetStreamFeed } from '../../../../core/cluster/nats/jetstream.ts'
import { NatsConnection } from '../../../../core/cluster/nats/nats-connection.ts'
import { NatsReader, payloadBytesMax } from '../../../../core/cluster/nats/nats-reader.ts'
import { NatsRequests } from '../../../../core/cluster/nats/nats-requests.ts'
import { PATIENCE_MS } from '../../../support/wait.ts'

/** Returns what a reader makes of `text` if it comes in pieces of at most `step` bytes. */
function read(text: string, step: number): unknown[] {
  const found: unknown[] = []
  const reader = new NatsReader({
    onMessage: (number, { subject, header, data }) =>
      found.push([number, subject, header, `${data}`]),
    onLine: (line) => found.push(line),
  })
  const bytes = Buffer.from(text)
  for (let at = 0; at < bytes.length;) {
    const size = bytes.copy(reader.room(), 0, at, at + step)
    if (!reader.onRead(size)) return [...found, 'refused']
    at += size
  }
  return found
}

test.each([1, 2, 7, 5000, 1 << 20])(
  'messages are whole if they come in pieces of %i bytes',
  (step) => {
    const [large, header] = ['\r\nPING\r\n'.repeat(5000), 'NATS/1.0 503\r\n\r\n']
    const text = `INFO {}\r\nMSG a 0 0\r\n\r\nMSG b 1 reply 40000\r\n${large}\r\nHMSG c 2 16 17\r\n${header}x\r\nPING\r\n`
    expect(read(text, step)).toEqual([
      'INFO {}',
      [0, 'a', '', ''],
      [1, 'b', '', large],
      [2, 'c', header, 'x'],
      'PING',
    ])
  },
)

test.each([
  'MSG a 0 x\r\n',
  'MSG a 0 -1\r\n',
  'MSG a 0 1.5\r\n',
  `MSG a 0 ${payloadBytesMax + 1}\r\n`,
  'HMSG a 0 5 4\r\n',
  'x'.repeat(20_000),
])('bytes that are not of the protocol are refused (%#)', (text) => {
  expect(read(text, 1000)).toEqual(['refused'])
})

/** `accept` resolves to the next connection when its login has come. */
async function scriptedServer(password: () => string | undefined = () => 'p') {
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const connection = new NatsConnection({ host: '127.0.0.1', port, user: 'u', password })
  onTestFinished(() => {
    connection.close()
    server.close()
  })
  const accept = async () => {
    const [socket] = (await once(server, 'connection')) as [Socket]
    let text = ''
    socket
      .on('error', () => {})
      .on('data', (chunk) => {
        text += chunk
      })
    const hears = (part: string): Promise<string> =>
      vi.waitUntil(() => text.includes(part) && text, { timeout: PATIENCE_MS, interval: 5 })
    await hears('PING\r\n')
    return { socket, hears }
  }
  return { server, connection, accept }
}

test('a connection that ends is opened again with its subscriptions, and repeats no message', async () => {
  const { connection, accept } = await scriptedServer()
  connection.subscribe('news', () => {})
  const first = await accept()
  first.socket.write("-ERR 'Authorization Violation'\r\n")
  const second = await accept()
  expect(await connection.awaitOpen(0)).toMatch(/cannot be reached.*Authorization Violation/)
  connection.publish('early', 'x')
  second.socket.write('PONG\r\nPING\r\n')
  expect(await connection.awaitOpen(30_000)).toBeUndefined()
  connection.publish('late', Buffer.from('ä'), 'reply', 'Name: value')
  const heard = await second.hears('HPUB late reply 25 27\r\nNATS/1.0\r\nName: value\r\n\r\nä\r\n')
  expect(heard).toMatch(/^CONNECT {"user":"u","pass":"p".*\r\nSUB news 0\r\n.*PONG\r\n/s)
  expect(heard).not.toContain('early')
})

test('a password is sent only if the same server has had the port before and after connecting', async () => {
  const passwords = [undefined, 'first', 'second']
  const { server } = await scriptedServer(() =>
    passwords.length > 0 ? passwords.shift() : 'third',
  )
  const heard = await new Promise((resolve) =>
    server.on('connection', (socket) => socket.on('error', () => {}).once('data', resolve)),
  )
  expect(`${heard}`).toMatch(/^CONNECT {"user":"u","pass":"third"/)
})

test('a request has no answer if nobody listens to its subject', async () => {
  const { connection, accept } = await scriptedServer()
  const requests = new NatsRequests(connection)
  const { socket, hears } = await accept()
  socket.write('PONG\r\n')
  await connection.awaitOpen(30_000)
  const answers = ['one', 'two'].map((subject) => requests.send(subject, '', { ms: 120_000 }))
  const [one, two] = (await hears('PUB two')).match(/_INBOX\S+fixed/g) ?? []
  socket.write(`MSG ${two} 0 2\r\nok\r\nHMSG ${one} 0 16 16\r\nNATS/1.0 503\r\n\r\n\r\n`)
  expect((await Promise.all(answers)).map((answer) => answer?.data.toString())).toEqual([
    undefined,
    'ok',
  ])
})

test('a slow answer lengthens the timeout of requests, but not for long if no others come', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'setImmediate', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const [subscribe, publish] = [vi.fn(), vi.fn()]
  const requests = new NatsRequests({ subscribe, publish } as unknown as NatsConnection)
  const msUntilTimeout = async (): Promise<number> => {
    const since = performance.now()
    const took = requests.send('silent', '').then(() => performance.now() - since)
    await vi.advanceTimersByTimeAsync(5000)
    return took
  }
  expect(await msUntilTimeout()).toBeCloseTo(250, -1)
  subscribe.mock.lastCall?.[1]({ subject: publish.mock.lastCall?.[2], header: '' })
  expect(await msUntilTimeout()).toBeCloseTo(4000, -1)
  expect(await msUntilTimeout()).toBeCloseTo(250, -1)
})

test('what is no notice is ignored', async () => {
  const { prototype } = NatsConnection
  onTestFinished(() => void vi.restoreAllMocks())
  vi.spyOn(prototype, 'awaitOpen').mockImplementation(async function (this: NatsConnection) {
    return void this.close()
  })
  const [subscribe, onNotice] = [vi.spyOn(prototype, 'subscribe'), vi.fn()]
  const login = { host: '127.0.0.1', port: 1, user: 'u', password: () => undefined }
  const events = { onNotice, onOffer: () => {}, onSlowStart: () => {} }
  const plain = { salt: 0, members: () => [1], acceptsCompression: false }
  await JetStreamFeed.open({ login, name: 'feed', mayCreate: false, ...plain, ...events })
  const notice = { about: 'committed', id: { epoch: 65, number: 1 } }
  for (const text of ['x', 'null', '{"about":"committed"}', JSON.stringify(notice)])
    subscribe.mock.lastCall?.[1]({ subject: '', header: '', data: Buffer.from(text) })
  expect(onNotice.mock.calls).toEqual([[notice]])
})

test.each([12, 13, 14, 15])('the data behind a header of %i bytes can be read as words', (size) => {
  const offsets: number[] = []
  const reader = new NatsReader({
    onMessage: (_, { data }) => offsets.push(data.byteOffset % 4),
    onLine: () => {},
  })
  reader.onRead(reader.room().write(`HMSG a 1 ${size} ${size + 4}\r\n${'h'.repeat(size)}data\r\n`))
  expect(offsets).toEqual([0])
})
