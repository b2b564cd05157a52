// This node as one end of a link.

import { randomBytes } from 'node:crypto'
import type { Arrival } from '../../../../shared/links/migration.ts'
import type { LinkUri } from '../../../../shared/links/uri.ts'
import { registryShard } from '../../../../shared/placement.ts'
import { nodeUser } from '../../../../shared/topology/permissions.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import type { BrokerClient, Declaration, Declared } from '../broker-client.ts'
import { LocalConnection } from './connection.ts'
import { LocalDestination } from './destination.ts'
import { LocalSource } from './source.ts'

interface LocalLogin extends Partial<Pick<LinkUri, 'user' | 'password'>> {
  /** Only for a migration. */
  readonly arrival?: Arrival
}

/** With a user, the link has that user's permissions. Without one it may do everything in the vhost. */
export async function connectLocal(
  attempt: Attempt,
  vhost: string,
  { arrival, password, user = nodeUser }: LocalLogin = {},
): Promise<BrokerClient> {
  const connection = new LocalConnection(attempt)
  const { bus } = connection
  if (password === undefined) {
    bus.user = user
    bus.impersonator = user === nodeUser
  } else {
    // The definition of a link can come from anywhere, so it must not serve to guess passwords.
    const source = `links to ${vhost}`
    const from = { loopback: true, address: '127.0.0.1', source, protocol: 'amqp091' }
    await connection.ask((done) => bus.login({ mechanism: 'PLAIN', user, password, ...from }, done))
  }
  await connection.ask((done) =>
    bus.open({ vhost, name: attempt.title, arrival, ignoresLimits: arrival !== undefined }, done),
  )
  return {
    site: { cluster: attempt.host.settings.cluster_name, vhost },
    isWarren: true,
    declare: (declaration) => declare(connection, declaration),
    openSource: async (options) => new LocalSource(connection, options),
    openDestination: async (options) => new LocalDestination(connection, options, arrival),
  }
}

async function declare(connection: LocalConnection, declaration: Declaration): Promise<Declared> {
  const { bus } = connection
  const named =
    declaration.op === 'queueDeclare' && declaration.queue === ''
      ? {
          ...declaration,
          queue: `amq.gen-${randomBytes(16).toString('base64url')}`,
          generated: true,
        }
      : declaration
  const answer = await connection.ask<object>((done) =>
    bus.requestMeanwhile<Declaration['op']>(
      registryShard,
      { ...named, connection: bus.slot },
      done,
    ),
  )
  return { queue: '', messages: 0, consumers: 0, ...answer }
}
