import { EventEmitter, once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { connect } from 'node:net'
import type { FastifyReply } from 'fastify'
import fastify from 'fastify'
import { expect, onTestFinished, test } from 'vitest'
import { ScrapeLimit, scrapesMax } from '../../../../gateways/http/prometheus/scrape-limit.ts'
import { eventually } from '../../../support/wait.ts'

/** Starts a server that is writing as many reports as it may. */
async function startFull(firstAddress?: string) {
  const [limit, server] = [new ScrapeLimit(), fastify({ forceCloseConnections: true })]
  onTestFinished(() => server.close())
  const large = Buffer.alloc(32 * 1024 * 1024)
  const reports = new EventEmitter()
  server.get('/small', (_, reply) => limit.run(reply, async () => reply.send('')))
  server.get('/large', (_, reply) =>
    limit.run(reply, async () => {
      await new Promise<void>((finish) => reports.emit('begun', reply, finish))
      return reply.send(large)
    }),
  )
  const url = await server.listen({ host: '127.0.0.1', port: 0 })
  const { port } = server.server.address() as AddressInfo
  const status = async (): Promise<number> => (await fetch(`${url}/small`)).status
  /** Asks for a large report, and never reads it. */
  const begin = async (localAddress = '127.0.0.1') => {
    const socket = connect({ port, host: '127.0.0.1', localAddress }).on('error', () => {})
    onTestFinished(() => void socket.destroy())
    socket.pause().write('GET /large HTTP/1.1\r\nHost: a\r\n\r\n')
    const [reply, finish] = (await once(reports, 'begun')) as [FastifyReply, () => void]
    return { socket, served: reply.request.socket, finish }
  }
  const begun = [await begin(firstAddress)]
  while (begun.length < scrapesMax) begun.push(await begin())
  return { begin, begun, status }
}

test('a report counts while it is written, even for a client that has gone', async () => {
  const { begun, status } = await startFull()
  for (const { socket } of begun) socket.destroy()
  await eventually('all have gone', () => begun.every(({ served }) => served.destroyed))
  expect(await status()).toBe(503)
  for (const { finish } of begun) finish()
  expect(await status()).toBe(200)
})

test('the oldest report that nobody reads gives way to a new one', async () => {
  const { begin, begun, status } = await startFull()
  for (const { finish } of begun) finish()
  expect([await status(), await status()]).toEqual([200, 200])
  expect(begun.map(({ served }) => served.destroyed)).toEqual(begun.map((_, i) => i === 0))
  for (const _ of begun) await begin()
  expect(await status()).toBe(503)
})

// Only Linux has further loopback addresses.
test.runIf(process.platform === 'linux')('the address with most reports gives way', async () => {
  const { begun, status } = await startFull('127.0.0.2')
  begun[0]?.finish()
  expect(await status()).toBe(503)
  for (const { finish } of begun) finish()
  expect(await status()).toBe(200)
  expect(begun.map(({ served }) => served.destroyed)).toEqual(begun.map((_, i) => i === 1))
})
