// Translates what only LavinMQ writes into its definitions files.

import { sha256Algorithm } from '../topology/passwords.ts'
import type { DeclaredExchange } from './declared-topology.ts'
import type { DeclaredUser, Definitions } from './definitions.ts'

/** Adds a line to `warnings` for everything that cannot be carried over. */
export function fromLavinmq(definitions: Definitions, warnings: string[]): Definitions {
  const { bindings, exchanges, queues, users } = definitions
  const ordinaryQueues = queues.filter((queue) => {
    const isSession = queue.arguments.some(
      ([key, { value }]) => key === 'x-queue-type' && value === 'mqtt',
    )
    if (isSession)
      warnings.push(
        `queue '${queue.name}' is left out: it is an MQTT session, whose client has to subscribe again`,
      )
    return !isSession
  })
  return {
    ...definitions,
    users: users.map((user) => withoutBcrypt(user, warnings)),
    exchanges: exchanges.map(withKnownType),
    queues: ordinaryQueues,
    bindings: bindings.filter(({ source }) => source !== 'mqtt.default'),
  }
}

function withoutBcrypt(user: DeclaredUser, warnings: string[]): DeclaredUser {
  if (user.hashingAlgorithm !== 'lavinmq_bcrypt') return user
  warnings.push(
    `user '${user.name}' needs a new password, because Warren cannot check bcrypt hashes`,
  )
  return { ...user, passwordHash: '', hashingAlgorithm: sha256Algorithm }
}

function withKnownType(exchange: DeclaredExchange): DeclaredExchange {
  return exchange.type === 'x-delayed-exchange'
    ? { ...exchange, type: 'x-delayed-message' }
    : exchange
}
