// Keeps the idle connections of users open for longer than those of strangers, which get 5 seconds.
//
// A request is lost if it is sent while the broker closes its connection. That happens to clients that are
// late, and to load balancers, which commonly keep idle connections for a minute whatever the server says.

import type { FastifyReply } from 'fastify'

const idleSeconds = 75

export function keepAliveLonger({ raw: response, request }: FastifyReply): void {
  if (!response.shouldKeepAlive) return
  response.setHeader('keep-alive', `timeout=${idleSeconds}`)
  // Node.js has just set its own timeout if no other request waits, and clears it at the next request.
  response.once('finish', () => {
    if (request.socket.timeout) request.socket.setTimeout((idleSeconds + 1) * 1000)
  })
}
