// Removes nats-servers from JetStream for good, so that they no longer count for any of its majorities.

import { createHash } from 'node:crypto'
import { NatsConnection } from './nats-connection.ts'
import { jsonOf, NatsRequests } from './nats-requests.ts'
import type { NatsServerParts } from './nats-server.ts'
import { loginTo, systemUser } from './nats-server.ts'

const answerMs = 4000
const notAMember = 10044

/** Removes the next of `names` that JetStream still has. Returns undefined if none is left, else the reason. */
export async function removeServers(
  own: NatsServerParts,
  names: readonly string[],
): Promise<string | undefined> {
  if (names.length === 0) return undefined
  const connection = new NatsConnection(loginTo({ ...own, user: systemUser }))
  const requests = new NatsRequests(connection)
  try {
    const problem = await connection.awaitOpen(answerMs)
    if (problem !== undefined) return problem
    for (const name of names) {
      const request = JSON.stringify({ peer: name, peer_id: peerIdOf(name) })
      const answer = await requests.send('$JS.API.SERVER.REMOVE', request, { ms: answerMs })
      if (answer === undefined) return 'the nats-servers have no leader'
      const { error } = jsonOf<{ error?: { err_code: number; description: string } }>(answer)
      if (error?.err_code !== notAMember) return error?.description ?? `${name} is being removed`
    }
    return undefined
  } finally {
    connection.close()
  }
}

/** After a restart, JetStream knows a server that is down only by this hash of its name. */
function peerIdOf(name: string): string {
  const digits = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
  const hash = createHash('sha256').update(name).digest().subarray(0, 8)
  return Array.from(hash, (byte) => digits[byte % digits.length]).join('')
}
