// HTTP clients share a budget in each round of the event loop, which must neither lose nor reorder anything.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo, Server, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setImmediate as nextRound } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { relayHttp, stepsPerRound } from '../../../../core/cluster/node/relay.ts'

const crowd = 5 * stepsPerRound

async function listen(onSocket: (socket: Socket) => void): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, onSocket).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return server
}

function dial(server: Server): Socket {
  const { port } = server.address() as AddressInfo
  const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true })
  onTestFinished(() => void socket.destroy())
  return socket
}

/** Connects a crowd through the relay with a server that sends back what it gets. */
async function relayedCrowd() {
  const echo = await listen((socket) => socket.on('error', () => {}).pipe(socket))
  const toBroker: Socket[] = []
  const node = await listen((client) => {
    const broker = dial(echo)
    relayHttp(client, broker)
    broker.once('connect', () => toBroker.push(broker))
  })
  const clients = Array.from({ length: crowd }, () => dial(node))
  await expect.poll(() => toBroker.length).toBe(crowd)
  return { clients, toBroker }
}

test('a crowd that sends at one moment is relayed over several rounds', async () => {
  const { clients, toBroker } = await relayedCrowd()
  for (const client of clients) client.write('request')
  for (let relayed = 0; relayed < crowd;) {
    await nextRound()
    const total = toBroker.filter(({ bytesWritten }) => bytesWritten > 0).length
    // This function may run just before the budget is renewed in one round, and just after that in the next.
    expect(total - relayed).toBeLessThanOrEqual(2 * stepsPerRound)
    relayed = total
  }
})

test('each client of a crowd gets all its bytes in order, and then the end', async () => {
  const { clients, toBroker } = await relayedCrowd()
  const sent = clients.map((_, index) => randomBytes(index * 5000))
  const received = await Promise.all(
    clients.map((client, index) => buffer(client.end(sent[index] as Buffer))),
  )
  expect(received.every((bytes, index) => bytes.equals(sent[index] as Buffer))).toBe(true)
  await expect.poll(() => toBroker.every(({ destroyed }) => destroyed)).toBe(true)
})
