// What clients that have not logged in can cost together, over real sockets.

import { once } from 'node:events'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { setImmediate as nextRound } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import type { Listener, OnTransport } from '../../../../gateways/host/admission/acceptor.ts'
import { openListeners } from '../../../../gateways/host/admission/acceptor.ts'
import type { Pace } from '../../../../gateways/host/admission/admission.ts'
import {
  heavyStrangersMax,
  lightBytes,
  readsPerRound,
  socketsPerRead,
} from '../../../../gateways/host/admission/strangers.ts'
import type { ListenerPlan } from '../../../../gateways/host/listener-plan.ts'
import { planListeners } from '../../../../gateways/host/listener-plan.ts'
import type { Transport } from '../../../../gateways/host/transport.ts'
import { createLog } from '../../../../shared/log.ts'
import { httpRequest, upgradeRequest } from '../../../attack/requests.ts'
import { eventually } from '../../../support/wait.ts'

/** If it is `stepwise`, held sockets go on only when the test lets them. */
async function listen({ isWeb = false, stepwise = true } = {}) {
  const set = ['stomp.listeners.tcp.a=127.0.0.1:0', 'web_stomp.tcp.a=127.0.0.1:0']
  const plan = planListeners(loadConfig({ env: {}, set }).config, 'stomp', [], false).find(
    ({ web }) => (web !== undefined) === isWeb,
  ) as ListenerPlan
  const seen = { bytes: 0, ends: 0, lines: [] as unknown[], transports: [] as Transport[] }
  const steps: (() => void)[] = []
  const pace: Pace = (kind, step) => (kind === 'read' && stepwise ? steps.push(step) : step())
  const ignore = (): void => {}
  const serve: OnTransport = (transport) => {
    seen.transports.push(transport)
    transport.start({
      onData: (chunk) => {
        seen.bytes += chunk.length
      },
      onEnd: () => seen.ends++,
      onError: () => seen.ends++,
      nextReadSize: () => 65536,
      onDataEnd: ignore,
      onClose: ignore,
    })
  }
  const log = createLog((_, __, fields) => seen.lines.push(fields?.['reason']))
  const [listener] = (await openListeners(plan, log, serve, pace)) as [Listener]
  onTestFinished(() => {
    // The limit on heavy strangers is one for the whole thread, which goes on with other test files.
    for (const transport of seen.transports) transport.destroy()
    return listener.close()
  })
  const until = (isDone: () => boolean): Promise<unknown> =>
    eventually('the listener has got so far', () => {
      for (const step of steps.splice(0)) step()
      return isDone()
    })
  const dial = async (count: number): Promise<Socket[]> => {
    const clients = Array.from({ length: count }, () => connect(listener.port, '127.0.0.1'))
    onTestFinished(() => {
      for (const socket of clients) socket.destroy()
    })
    await Promise.all(clients.map((socket) => once(socket.on('error', ignore).resume(), 'connect')))
    // The listener may take one connection in each round.
    for (let round = 0; round <= count; round++) await nextRound()
    return clients
  }
  return { seen, steps, until, dial }
}

const count = 2 * readsPerRound
const firstRoundMax = readsPerRound + count / socketsPerRead + 1

describe('strangers that act at one moment', () => {
  test.each([
    ['send a byte', (socket: Socket) => socket.write('x')],
    ['close', (socket: Socket) => socket.end()],
    ['reset their connections', (socket: Socket) => socket.resetAndDestroy()],
  ])('wait for their steps if they %s', async (_, act) => {
    const { seen, steps, until, dial } = await listen()
    for (const socket of await dial(count)) act(socket)
    await eventually('they are held', () => steps.length > 0)
    expect(seen.bytes + seen.ends).toBeLessThanOrEqual(firstRoundMax)
    await until(() => seen.bytes + seen.ends === count)
  })

  test('wait for their steps if they ask for WebSockets', async () => {
    const { seen, steps, until, dial } = await listen({ isWeb: true })
    for (const socket of await dial(count)) socket.write(upgradeRequest())
    await eventually('they are held', () => steps.length > 0)
    expect(seen.transports.length).toBeLessThanOrEqual(firstRoundMax)
    await until(() => seen.transports.length === count)
  })

  test('go on without a step when they have logged in, and are never held again', async () => {
    const { seen, steps, dial } = await listen()
    const clients = await dial(count)
    for (const socket of clients) socket.write('x')
    await eventually('they are held', () => steps.length > 0)
    for (const transport of seen.transports) transport.onLoggedIn?.('kim')
    await eventually('all are read', () => seen.bytes === count)
    for (const socket of clients) socket.write('x')
    await eventually('all are read again', () => seen.bytes === 2 * count)
  })
})

test('a listener for WebSockets takes one request from a read', async () => {
  const { seen, dial } = await listen({ isWeb: true })
  const [socket] = (await dial(1)) as [Socket]
  const answer = once(socket, 'data')
  await once(socket.end(httpRequest('GET /other') + upgradeRequest()), 'close')
  expect(String(await answer)).toMatch(/^HTTP\/1.1 404/)
  expect(seen.transports).toEqual([])
})

test('of too many strangers that have sent much, the first is closed, and no user', async () => {
  const { seen, until, dial } = await listen({ stepwise: false })
  const much = Buffer.alloc(lightBytes + 1)
  const [user, first, ...others] = (await dial(heavyStrangersMax + 2)) as [Socket, Socket]
  let sent = 0
  const send = (...sockets: Socket[]): Promise<unknown> => {
    for (const socket of sockets) socket.write(much)
    sent += sockets.length * much.length
    return until(() => seen.bytes === sent)
  }
  await send(user)
  seen.transports.find((each) => each.describe().bytesReceived > 0)?.onLoggedIn?.('kim')
  await send(first)
  const closed = once(first, 'close')
  await send(...others)
  await closed
  expect(seen.transports.filter((each) => each.destroyed())).toHaveLength(1)
  expect(seen.lines).toEqual(['more than 256 clients have sent over 16 KiB without logging in'])
})
