// What a listener on a Unix socket needs beyond one of TCP.

import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { lstatSync, rmSync } from 'node:fs'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { setOrigin } from '../http/forwarded-listener.ts'

/** Removes the file that a broker has left when it was killed. Other files stay, and so does a socket in use. */
export async function removeStaleSocket(path: string): Promise<void> {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSocket()) return
  const probe = connect(path)
  try {
    await once(probe, 'connect')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED') rmSync(path)
  }
  probe.destroy()
}

/**
 * Such clients have no address, and are on this machine. So they count as 127.0.0.1 for all rules, and a serial
 * number in place of a port makes their names unique. It begins anywhere, since the nodes of a cluster have the same path.
 */
export function localOrigins(localAddress: string): (socket: Socket) => void {
  let serial = randomInt(2 ** 30)
  return (socket) =>
    setOrigin(socket, {
      remoteAddress: '127.0.0.1',
      remotePort: ++serial,
      localAddress,
      localPort: 0,
    })
}
