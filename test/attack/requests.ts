// What several attacks send, and how fast.

import { password, user } from '../fuzz/input.ts'
import { pause } from '../support/wait.ts'

/** Attackers put this into names. It must never begin a line of the log. */
export const forgedLine = '\nFORGED'

export function basicAuth(name: string = user, secret: string = password): string {
  return `Authorization: Basic ${Buffer.from(`${name}:${secret}`).toString('base64')}`
}

export function httpRequest(line: string, ...headers: readonly string[]): string {
  return [`${line} HTTP/1.1`, 'Host: localhost', ...headers, '\r\n'].join('\r\n')
}

export function upgradeRequest(path = '/ws', ...headers: readonly string[]): string {
  const key = `Sec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}`
  return httpRequest(
    `GET ${path}`,
    'Connection: Upgrade',
    'Upgrade: websocket',
    'Sec-WebSocket-Version: 13',
    key,
    ...headers,
  )
}

/** Calls `act` `count` times, at `perSecond` or as fast as the machine allows, without waiting for it. */
export async function paced<T>(
  count: number,
  perSecond: number,
  act: (index: number) => T,
): Promise<Awaited<T>[]> {
  const start = performance.now()
  const results: T[] = []
  while (results.length < count) {
    const due = ((performance.now() - start) * perSecond) / 1000
    const end = Math.min(count, due, results.length + 200)
    while (results.length < end) results.push(act(results.length))
    await pause(1)
  }
  return Promise.all(results)
}

/** Repeats `act` for five seconds, and returns how often. */
export async function repeated(act: () => Promise<unknown>): Promise<number> {
  let count = 0
  for (const end = performance.now() + 5000; performance.now() < end; count++) await act()
  return count
}
