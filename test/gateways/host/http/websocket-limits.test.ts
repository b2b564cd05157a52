// These fail if a version of `ws` keeps its limits elsewhere.

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { Duplex } from 'node:stream'
import { expect, test } from 'vitest'
import type { WebSocket } from 'ws'
import { WebSocketServer } from 'ws'
import { limitPartsUntilLogin } from '../../../../gateways/host/http/websocket-limits.ts'

const size = 2000
const mask = [0, 0, 0, 0]
const bytes = Array.from({ length: size }, (_, at) => at)
const reads = {
  fragments: bytes.map((at) => [at === 0 ? 2 : at === size - 1 ? 0x80 : 0, 0x81, ...mask, 7]),
  reads: [[0x82, 0xfe, size >> 8, size & 0xff, ...mask], ...bytes.map(() => [7])],
}

async function send(kind: keyof typeof reads, isLoggedIn: boolean): Promise<unknown> {
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() })
  const headers = {
    upgrade: 'websocket',
    'sec-websocket-key': `${'A'.repeat(22)}==`,
    'sec-websocket-version': '13',
  }
  const request = { method: 'GET', headers } as IncomingMessage
  const web = await new Promise<WebSocket>((opened) =>
    new WebSocketServer({ noServer: true }).handleUpgrade(request, socket, Buffer.of(), opened),
  )
  const lift = limitPartsUntilLogin(web)
  if (isLoggedIn) lift()
  const message = once(web, 'message').finally(() => web.terminate())
  for (const read of reads[kind]) socket.emit('data', Buffer.from(read))
  return (await message)[0]
}

test.each(['fragments', 'reads'] as const)(
  'a message may come in thousands of %s only after the login',
  async (kind) => {
    await expect(send(kind, false)).rejects.toThrow('Too many')
    expect(await send(kind, true)).toEqual(Buffer.alloc(size, 7))
  },
)
