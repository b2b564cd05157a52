// The HTTP side of a WebSocket listener: decides who may open a WebSocket, at which path, and for
// which sub-protocol.

import type { IncomingHttpHeaders, IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { Server as TlsServer } from 'node:tls'
import { stopAfterNextHead } from '../../../shared/system/node-internals.ts'
import type { Pace } from '../admission/admission.ts'
import type { WebPlan } from '../listener-plan.ts'
import type { WebFacts } from '../protocol.ts'
import type { MessageKind } from './websocket.ts'
import { WebSocketTransport } from './websocket.ts'

/** Called for each WebSocket that was opened. */
export type OnWebSocket = (
  transport: WebSocketTransport,
  socket: Socket,
  facts: WebFacts,
  headers: IncomingHttpHeaders,
) => void

/** Lets `server` open WebSockets as `plan` says. It refuses everything else. */
export async function serveWebSockets(
  server: Server,
  plan: WebPlan,
  pace: Pace,
  onWebSocket: OnWebSocket,
): Promise<void> {
  // Only the threads that have such a listener load the library.
  const { WebSocketServer } = await import('ws')
  const sockets = new WebSocketServer({
    noServer: true,
    maxPayload: plan.payloadBytesMax,
    perMessageDeflate: false,
    autoPong: false,
    clientTracking: false,
    // The text is checked by the protocols when they decode it.
    skipUTF8Validation: true,
    handleProtocols: (offered) => chooseSubprotocol(offered, plan.subprotocols),
  })
  const hsts = plan.hsts ? [`Strict-Transport-Security: ${plan.hsts}`] : []
  sockets.on('headers', (headers) => headers.push(...hsts))
  server.on(server instanceof TlsServer ? 'secureConnection' : 'connection', limitParser)
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    const known = isPath(request, plan)
    response.setHeader('connection', 'close')
    if (plan.hsts) response.setHeader('strict-transport-security', plan.hsts)
    response.writeHead(known ? 426 : 404, known ? { upgrade: 'websocket' } : {})
    response.end(known ? 'This is a WebSocket endpoint.\n' : 'Not found.\n')
  })
  const upgrade = (request: IncomingMessage, socket: Socket, head: Buffer): void => {
    const refusal = refuse(request, plan)
    if (refusal !== undefined) {
      const head = [`HTTP/1.1 ${refusal}`, 'Connection: close', 'Content-Length: 0', ...hsts]
      socket.end(`${head.join('\r\n')}\r\n\r\n`)
      // No timeout watches this socket any more, and the client may never close its side.
      socket.destroySoon()
      return
    }
    sockets.handleUpgrade(request, socket, head, (web) => {
      const { protocol: subprotocol } = web
      const kind = plan.binary ? 'binary' : messageKind(subprotocol)
      const { idleMs, payloadBytesMax } = plan
      const transport = new WebSocketTransport(web, socket, { kind, idleMs, payloadBytesMax, pace })
      const login = plan.httpAuth ? basicLogin(request.headers.authorization) : undefined
      onWebSocket(transport, socket, { subprotocol, login }, request.headers)
    })
  }
  server.on('upgrade', (request: IncomingMessage, socket, head: Buffer) => {
    socket.on('error', () => {})
    pace('handshake', () => upgrade(request, socket as Socket, head))
  })
}

/** A client gets one request without a body, since one read can hold thousands of requests or chunks. */
function limitParser(socket: Socket): void {
  stopAfterNextHead(socket)
  // Once a socket has had a listener, the parser no longer reads past it, and past the limits for strangers.
  const ignore = (): void => {}
  socket.on('data', ignore).off('data', ignore)
}

// STOMP is text. A client without a sub-protocol gets the kind of message that it sends.
function messageKind(subprotocol: string): MessageKind {
  if (subprotocol === '') return 'as received'
  return subprotocol.endsWith('stomp') ? 'text' : 'binary'
}

/** The first sub-protocol of the client's list that is served, false if none is. */
export function chooseSubprotocol(
  offered: Iterable<string>,
  served: readonly string[],
): string | false {
  for (const name of offered) if (served.includes(name)) return name
  return false
}

/** Reads user and password from an `Authorization: Basic` header. */
export function basicLogin(header: string | undefined): WebFacts['login'] {
  const encoded = /^Basic +([A-Za-z0-9+/=]+) *$/i.exec(header ?? '')?.[1]
  if (encoded === undefined) return undefined
  const text = Buffer.from(encoded, 'base64').toString('utf8')
  const at = text.indexOf(':')
  return at < 0 ? undefined : { user: text.slice(0, at), password: text.slice(at + 1) }
}

// The status line for a request that is refused, undefined if it is fine.
function refuse(request: IncomingMessage, plan: WebPlan): string | undefined {
  if (!isPath(request, plan)) return '404 Not Found'
  return isOriginAllowed(request, plan) ? undefined : '403 Forbidden'
}

function isOriginAllowed(
  { headers: { host, origin }, socket }: IncomingMessage,
  { needsOrigin, origins }: WebPlan,
): boolean {
  if (origins.length === 0 || origins.includes('*')) return true
  // Only browsers have to send an origin.
  if (origin === undefined) return !needsOrigin
  if (origin !== 'same_origin' && origins.includes(origin)) return true
  // A listener without TLS may be behind a proxy that has it.
  const schemes = 'encrypted' in socket ? ['https'] : ['http', 'https']
  return (
    origins.includes('same_origin') &&
    schemes.some((scheme) => URL.parse(`${scheme}://${host}`)?.origin === origin)
  )
}

// AMQP clients use various paths, such as `/ws/amqp`, so paths below the configured one are
// accepted too.
function isPath({ url = '/' }: IncomingMessage, { path }: WebPlan): boolean {
  const asked = url.split('?', 1)[0] ?? ''
  return asked === path || asked.startsWith(path.endsWith('/') ? path : `${path}/`)
}
