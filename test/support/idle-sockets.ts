// A flood of connections that send nothing.

import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { onTestFinished } from 'vitest'

/** Other clients have another address. */
export const floodAddress = '127.0.0.9'

/** The sockets end with the test. Returns a counter of the closed ones. */
export async function openIdleSockets(port: number, count: number): Promise<() => number> {
  const sockets: Socket[] = []
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
  })
  while (sockets.length < count) {
    const socket = connect({ host: '127.0.0.1', port, localAddress: floodAddress }).resume()
    sockets.push(socket)
    await new Promise((resolve) => socket.on('connect', resolve).on('error', resolve))
  }
  return () => sockets.filter(({ closed }) => closed).length
}
