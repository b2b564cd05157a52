// A large outbox may wait while other sockets are served, but it must not grow without end.

import { expect, test } from 'vitest'
import { postponedBlockBytesMax, socketQueueBytes } from '../../../gateways/host/connection.ts'
import { blockBytes } from '../../../gateways/host/protocol.ts'
import { connectionWindow } from '../../../shared/bus/wire.ts'
import { createLog } from '../../../shared/log.ts'
import { createGatewayStart } from '../../shared/bus/fake-shard.ts'
import { SteppedGateway } from '../../support/stepped-gateway.ts'
import { EchoProtocol } from './echo-session.ts'

const ignore = (): void => {}

function connect(queued = 0) {
  const gateway = new SteppedGateway(
    createGatewayStart(1),
    { now: () => 0, wall: () => 0 },
    createLog(ignore),
  )
  const socket = { write: ignore, end: ignore, destroyed: () => false, queued: () => queued }
  const connection = gateway.accept(new EchoProtocol(), socket)
  const waits = (bytes = connectionWindow / 2): boolean => {
    connection.out.view(Buffer.alloc(bytes), ignore)
    return connection.postpone()
  }
  return { connection, waits, pool: gateway.pool }
}

test('bodies wait until they fill a window', () => {
  const { connection, waits } = connect()
  for (let round = 0; round < 2; round++) {
    expect([waits(), waits(), waits()]).toEqual([true, true, false])
    connection.flush()
  }
})

test('they do not wait while the blocks of the thread take much memory', () => {
  const { pool, waits } = connect()
  const count = Math.ceil(postponedBlockBytesMax / blockBytes)
  const blocks = Array.from({ length: count }, () => pool.take(blockBytes))
  expect(waits()).toBe(false)
  pool.give(blocks[0] as Buffer)
  expect(waits()).toBe(true)
})

test('neither an answer of some kilobytes waits, nor the last output of a connection', () => {
  const { connection, waits } = connect()
  expect(waits(20_000)).toBe(false)
  connection.end()
  expect(waits()).toBe(false)
})

test('they do not wait for a peer that is slow, whose session must go on counting them', () => {
  const { connection, waits } = connect(socketQueueBytes + 1)
  connection.flush()
  expect(waits()).toBe(false)
})
