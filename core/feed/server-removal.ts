// Removes nats-servers from JetStream for good, so that they no longer count for any of its majorities.

import { createHash } from 'node:crypto'
import { connect } from '@nats-io/transport-node'
import type { NatsServerParts } from './nats-server.ts'
import { systemUser } from './nats-server.ts'

const timeout = 4000
const notAMember = 10044

/** Removes the next of `names` that JetStream still has. Returns undefined if none is left, else the reason. */
export async function removeServers(
  { host, port, password }: NatsServerParts,
  names: readonly string[],
): Promise<string | undefined> {
  if (names.length === 0) return undefined
  const connecting = connect({
    servers: `${host}:${port}`,
    user: systemUser,
    pass: password,
    reconnect: false,
    timeout,
  })
  try {
    for (const name of names) {
      const request = JSON.stringify({ peer: name, peer_id: peerIdOf(name) })
      const answer = await (await connecting).request('$JS.API.SERVER.REMOVE', request, { timeout })
      const { error } = answer.json<{ error?: { err_code: number; description: string } }>()
      if (error?.err_code !== notAMember) return error?.description ?? `${name} is being removed`
    }
    return undefined
  } catch (error) {
    return `nats-server does not answer (${(error as Error).message})`
  } finally {
    connecting.then((connection) => connection.close()).catch(() => {})
  }
}

/** After a restart, JetStream knows a server that is down only by this hash of its name. */
function peerIdOf(name: string): string {
  const digits = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
  const hash = createHash('sha256').update(name).digest().subarray(0, 8)
  return Array.from(hash, (byte) => digits[byte % digits.length]).join('')
}
