// Connections of rhea, the client of AMQP 1.0 that tests use.

import type { Connection } from 'rhea'
import rhea from 'rhea'

/** Logs in as guest, in a container of its own. */
export function connectRhea(
  { host, port }: { readonly host: string; readonly port: number },
  options: { readonly hostname?: string } = {},
): Connection {
  const login = { username: 'guest', password: 'guest' }
  return rhea.create_container().connect({ host, port, reconnect: false, ...login, ...options })
}

/**
 * Closes a connection that a test is done with. Its queues or its broker may go away before the broker has
 * read the close frame. Without a listener, rhea would throw the resulting error at the process.
 */
export function discardRhea(connection: Connection): void {
  for (const event of ['error', 'disconnected']) connection.container.on(event, () => {})
  connection.close()
}
