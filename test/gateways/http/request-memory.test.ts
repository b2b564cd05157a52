// The limits for all requests of a user together, on a server whose handlers wait as long as a test says.

import { once } from 'node:events'
import type { ClientRequest } from 'node:http'
import { request } from 'node:http'
import { Readable } from 'node:stream'
import type { FastifyReply } from 'fastify'
import fastify from 'fastify'
import { expect, onTestFinished, test } from 'vitest'
import { RequestMemory } from '../../../gateways/http/request-memory.ts'
import { eventually } from '../../support/wait.ts'

async function setUp() {
  const server = fastify({ bodyLimit: 16 * 1024 * 1024, forceCloseConnections: true })
  const arrived: FastifyReply[] = []
  const handled: FastifyReply[] = []
  server.addHook('onRequest', async (request, reply) => {
    request.user = { name: String(request.headers['user']), tags: [] }
    arrived.push(reply)
  })
  new RequestMemory().addHooks(server)
  server.all('/', (_, reply) => void handled.push(reply))
  server.get('/clients', { config: { listsClients: true } }, (_, reply) => void handled.push(reply))
  const url = await server.listen({ host: '127.0.0.1', port: 0 })
  onTestFinished(() => server.close())
  /** A body is sent in chunks, so it may turn out to have the largest size. The answer is not read. */
  const send = async (path: string, bytes = 0, user = 'a'): Promise<ClientRequest> => {
    const count = arrived.length
    const headers = { user, 'content-type': 'text/plain' }
    const sent = request(url + path, { method: bytes > 0 ? 'POST' : 'GET', headers, agent: false })
    if (bytes > 0) sent.write(Buffer.alloc(bytes))
    sent
      .on('error', () => {})
      .on('response', () => {})
      .end()
    await eventually('the request has come', () => arrived.length > count)
    return sent
  }
  const leave = (sent: ClientRequest, index: number): Promise<unknown> => {
    sent.destroy()
    return eventually('the client has gone', () => arrived[index]?.raw.destroyed)
  }
  const handledBy = async (count: number): Promise<number[]> => {
    await eventually(`${count} are handled`, () => handled.length >= count)
    return handled.map((reply) => arrived.indexOf(reply)).sort((a, b) => a - b)
  }
  return { arrived, send, leave, handledBy }
}

test('large bodies wait until a handler has ended, while small ones and other users pass', async () => {
  const { arrived, send, leave, handledBy } = await setUp()
  const first = await send('/', 500_000)
  await send('/', 500_000)
  await handledBy(2)
  await send('/', 500_000)
  await leave(first, 0)
  await send('/', 100)
  await send('/', 500_000, 'b')
  expect(await handledBy(4)).toEqual([0, 1, 3, 4])
  arrived[0]?.send('')
  expect(await handledBy(5)).toContain(2)
})

test('a request that is given up while it waits takes nothing', async () => {
  const { arrived, send, leave, handledBy } = await setUp()
  for (let i = 0; i < 16; i++) await send('/clients')
  await leave(await send('/clients'), 16)
  await send('/clients')
  expect(await handledBy(16)).toHaveLength(16)
  arrived[0]?.send('')
  expect((await handledBy(17)).slice(15)).toEqual([15, 17])
})

test('a long list is not begun before an earlier one is over', async () => {
  const { arrived, send, leave } = await setUp()
  const first = await send('/')
  for (let i = 0; i < 16; i++) await send('/')
  let begun = 0
  for (const reply of arrived) reply.send(new Readable({ read: () => begun++ }))
  await eventually('the lists have begun', () => begun >= 16)
  expect(begun).toBe(16)
  await leave(first, 0)
  await eventually('the last one has begun', () => begun === 17)
})

test('large answers are refused while too much is unread', async () => {
  const { arrived, send, leave } = await setUp()
  const statusFor = async (bytes: number): Promise<number> => {
    const sent = await send('/')
    arrived.at(-1)?.send('a'.repeat(bytes))
    return (await once(sent, 'response'))[0].statusCode
  }
  const first = await send('/')
  arrived[0]?.send('a'.repeat(70e6))
  expect([await statusFor(100_000), await statusFor(100)]).toEqual([503, 200])
  await leave(first, 0)
  expect(await statusFor(100_000)).toBe(200)
})
