import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { connect } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  allRequestsMax,
  oneByOne,
  pipelinedRequestsMax,
} from '../../../../gateways/host/http/http-pipelining.ts'
import { httpRequest } from '../../../attack/requests.ts'

/** Starts a server that never answers. The result sends it too many requests, and returns how many it has parsed. */
async function listen(): Promise<() => Promise<number>> {
  const onRequest = vi.fn(oneByOne(() => {}))
  const server = createServer(onRequest).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return async () => {
    onRequest.mockClear()
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
    socket.on('error', () => {}).write(httpRequest('GET /').repeat(10 * pipelinedRequestsMax))
    await new Promise((closed) => socket.resume().once('close', closed))
    return onRequest.mock.calls.length
  }
}

test('a connection with too many requests is not parsed any further', async () => {
  const flood = await listen()
  expect(await flood()).toBe(pipelinedRequestsMax + 2)
})

test('the requests of closed connections count against the listener for a moment', async () => {
  const flood = await listen()
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  for (let round = 0; round < 2; round++) {
    for (let sent = 0; sent < allRequestsMax; sent += pipelinedRequestsMax)
      expect(await flood()).toBe(pipelinedRequestsMax + 2)
    expect(await flood()).toBe(2)
    vi.runOnlyPendingTimers()
  }
})
