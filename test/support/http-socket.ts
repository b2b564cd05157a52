// Shows that the HTTP API still serves one particular connection.

import { once } from 'node:events'
import type { Socket } from 'node:net'
import { expect } from 'vitest'

export async function expectServed(socket: Socket): Promise<void> {
  expect(socket.readable).toBe(true)
  socket.write(
    `HEAD /api/whoami HTTP/1.1\r\nHost: a\r\nAuthorization: Basic ${btoa('guest:guest')}\r\n\r\n`,
  )
  expect(String(await once(socket, 'data'))).toContain('200 OK')
}
