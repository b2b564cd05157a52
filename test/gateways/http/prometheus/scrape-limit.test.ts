import type { AddressInfo } from 'node:net'
import { connect } from 'node:net'
import type { FastifyReply } from 'fastify'
import fastify from 'fastify'
import { expect, onTestFinished, test } from 'vitest'
import { ScrapeLimit, scrapesMax } from '../../../../gateways/http/prometheus/scrape-limit.ts'
import { eventually } from '../../../support/wait.ts'

test('a report counts while it is written for a client that has gone, and while nobody reads it', async () => {
  const [limit, server] = [new ScrapeLimit(), fastify({ forceCloseConnections: true })]
  onTestFinished(() => server.close())
  const large = Buffer.alloc(32 * 1024 * 1024)
  const begun: { reply: FastifyReply; finish: () => void }[] = []
  server.get('/small', (_, reply) => limit.run(reply, async () => reply.send('')))
  server.get('/large', (_, reply) =>
    limit.run(reply, async () => {
      await new Promise<void>((finish) => begun.push({ reply, finish }))
      return reply.send(large)
    }),
  )
  const url = await server.listen({ host: '127.0.0.1', port: 0 })
  const { port } = server.server.address() as AddressInfo
  const status = async (): Promise<number> => (await fetch(`${url}/small`)).status

  for (const leavesFirst of [true, false, true]) {
    const sockets = Array.from({ length: scrapesMax }, () => connect(port, '127.0.0.1').pause())
    for (const socket of sockets) socket.write('GET /large HTTP/1.1\r\nHost: a\r\n\r\n')
    await eventually('all have begun', () => begun.length === scrapesMax)
    const reports = begun.splice(0)
    const leave = async (): Promise<void> => {
      for (const socket of sockets) socket.destroy()
      await eventually('all have gone', () => reports.every(({ reply }) => reply.raw.destroyed))
    }
    const finish = async (): Promise<void> => {
      for (const report of reports) report.finish()
    }
    await (leavesFirst ? leave() : finish())
    expect(await status()).toBe(503)
    await (leavesFirst ? finish() : leave())
    expect(await status()).toBe(200)
  }
})
