// Limits what a request can cost as long as nobody has logged in for it.

import type { FastifyInstance, FastifyRequest } from 'fastify'

/** Has to be called before other hooks are added. `timeoutMs` is the time that the body may take. */
export function limitAnonymousRequests(server: FastifyInstance, timeoutMs: number): void {
  server.addHook('onRequest', async (request, reply) => {
    const { raw } = request
    const { headers } = raw
    if (headers['content-length'] === undefined && headers['transfer-encoding'] === undefined)
      return
    const timer = setTimeout(() => {
      if (raw.complete || request.user) return
      if (!reply.raw.headersSent) raw.socket.write('HTTP/1.1 408 Request Timeout\r\n\r\n')
      raw.socket.destroy()
    }, timeoutMs).unref()
    raw.once('close', () => clearTimeout(timer))
    if (needsBody(request)) return
    // Without these headers, Fastify neither collects the body nor parses it.
    for (const name of ['content-length', 'transfer-encoding', 'content-type']) delete headers[name]
  })
}

/** Endpoints with `access` read their body only after the login. */
function needsBody({ routeOptions: { config } }: FastifyRequest): boolean {
  return config.takesForm === true || config.readsOwnBody === true || config.access !== undefined
}
