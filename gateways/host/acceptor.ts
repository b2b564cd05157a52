// Opens listening sockets: plain ones, TLS, and both with HTTP for WebSockets.

import { lookup } from 'node:dns/promises'
import type { Server as HttpServer, RequestListener } from 'node:http'
import { createServer as createHttpServer } from 'node:http'
import { createServer as createHttpsServer } from 'node:https'
import type { AddressInfo, ListenOptions, Server, Socket } from 'node:net'
import { createServer, isIP } from 'node:net'
import type { TLSSocket, TlsOptions, Server as TlsServer } from 'node:tls'
import { createServer as createTlsServer } from 'node:tls'
import type { Log } from '../../shared/log.ts'
import { alternativeName, certificateUser, distinguishedName } from './certificate.ts'
import type { ListenerPlan, TlsPlan, WebPlan } from './listener-plan.ts'
import { endpoint, isLoopback, plainAddress } from './peer-address.ts'
import type { Peer, WebFacts } from './protocol.ts'
import type { ProxyFacts } from './proxy-header.ts'
import { readProxyHeader } from './proxy-header.ts'
import { TlsFiles } from './tls-files.ts'
import type { Transport } from './transport.ts'
import { SocketTransport } from './transport.ts'

/** A listening socket. */
export interface Listener {
  readonly plan: ListenerPlan
  readonly address: string
  readonly port: number
  /** Accepts no further connections. Those that are open stay. */
  close(): void
  /** Ends the HTTP connections, which belong to no session. */
  closeHttpConnections(): void
}

/**
 * Called for each new connection. For TLS this is after the handshake, for a WebSocket after the
 * upgrade.
 */
export type OnTransport = (transport: Transport, peer: Peer) => void

/** The clients behind a proxy, by the address and port from which the proxy connects. */
type ProxiedPeers = Map<string, ProxyFacts>

/**
 * Opens the listeners of a plan: one, or one for each address of a host name. Throws an Error whose
 * message names the address and the reason.
 */
export function openListeners(
  plan: ListenerPlan,
  log: Log,
  onTransport: OnTransport,
): Promise<Listener[]> {
  return openServers(plan, () => createPlanned(plan, log, onTransport))
}

/** As `openListeners`, for HTTP requests. */
export function openHttpListeners(
  plan: ListenerPlan,
  log: Log,
  onRequest: RequestListener,
): Promise<Listener[]> {
  return openServers(plan, () => Promise.resolve(httpServer(plan, log).on('request', onRequest)))
}

async function openServers(plan: ListenerPlan, create: () => Promise<Server>): Promise<Listener[]> {
  const opened: Listener[] = []
  try {
    for (const host of await resolve(plan.host)) {
      opened.push(await listen(await create(), plan, host))
    }
  } catch (error) {
    for (const listener of opened) listener.close()
    throw new Error(`cannot listen on ${plan.host || '*'}:${plan.port}: ${reason(error)}`)
  }
  return opened
}

async function resolve(host: string): Promise<readonly string[]> {
  if (host === '' || isIP(host) !== 0) return [host]
  const found = await lookup(host, { all: true })
  return [...new Set(found.map((item) => item.address))]
}

async function createPlanned(
  plan: ListenerPlan,
  log: Log,
  onTransport: OnTransport,
): Promise<Server> {
  const proxied: ProxiedPeers = new Map()
  const server =
    plan.web !== undefined
      ? await websocketServer(plan, plan.web, log, proxied, onTransport)
      : plan.tls !== undefined
        ? tlsServer(plan, plan.tls, log, proxied, onTransport)
        : plainServer(plan, proxied, onTransport)
  return plan.proxyMs === undefined ? server : behindProxy(plan, plan.proxyMs, server, log, proxied)
}

function plainServer(plan: ListenerPlan, proxied: ProxiedPeers, onTransport: OnTransport): Server {
  const options = { ...socketOptions(plan), pauseOnConnect: true }
  return createServer(options, (socket) => {
    const peer = peerOf(socket, proxied, undefined)
    // After the PROXY header was read from a socket, its way of reading can no longer be changed.
    const fresh = plan.proxyMs === undefined
    if (peer !== undefined) onTransport(new SocketTransport(socket, fresh), peer)
  })
}

function tlsServer(
  plan: ListenerPlan,
  tls: TlsPlan,
  log: Log,
  proxied: ProxiedPeers,
  onTransport: OnTransport,
): Server {
  const files = new TlsFiles(tls)
  const server = createTlsServer(tlsOptions(plan, tls, files), (socket) => {
    const user = verifiedUser(socket, tls, log)
    if (user === false) return
    const peer = peerOf(socket, proxied, user)
    if (peer !== undefined) onTransport(new SocketTransport(socket, false), peer)
  })
  watchTls(server, files, log)
  return server
}

// The code for HTTP and WebSockets is loaded only if there is such a listener.
async function websocketServer(
  plan: ListenerPlan,
  web: WebPlan,
  log: Log,
  proxied: ProxiedPeers,
  onTransport: OnTransport,
): Promise<Server> {
  const { serveWebSockets } = await import('./websocket-server.ts')
  const { tls } = plan
  const server = httpServer(plan, log)
  serveWebSockets(server, web, (transport, socket, facts) => {
    const user = tls === undefined ? undefined : verifiedUser(socket as TLSSocket, tls, log)
    const peer = user === false ? undefined : peerOf(socket, proxied, user, facts)
    if (peer !== undefined) onTransport(transport, peer)
  })
  return server
}

/** A server for HTTP, or for HTTPS if the plan has TLS. */
function httpServer(plan: ListenerPlan, log: Log): HttpServer {
  const { requestMs, tls } = plan
  const limits = {
    headersTimeout: requestMs,
    requestTimeout: requestMs * 30,
    connectionsCheckingInterval: Math.min(requestMs, 5000),
  }
  if (tls === undefined) {
    return createHttpServer({ ...limits, noDelay: plan.noDelay, keepAlive: plan.keepAlive })
  }
  const files = new TlsFiles(tls)
  const server = createHttpsServer({ ...limits, ...tlsOptions(plan, tls, files) })
  watchTls(server as unknown as TlsServer, files, log)
  return server
}

// Reads the PROXY header of each connection, then hands the connection to `inner`, which does not
// listen itself.
function behindProxy(
  plan: ListenerPlan,
  limitMs: number,
  inner: Server,
  log: Log,
  proxied: ProxiedPeers,
): Server {
  return createServer({ ...socketOptions(plan), pauseOnConnect: true }, (socket) => {
    const key = proxyKey(socket)
    readProxyHeader(
      socket,
      limitMs,
      (facts) => {
        if (facts !== undefined) {
          proxied.set(key, facts)
          socket.once('close', () => proxied.delete(key))
        }
        inner.emit('connection', socket)
        // Only HTTP needs this: TLS reads from the socket's handle, and a plain transport resumes
        // when it starts.
        if (plan.web !== undefined && plan.tls === undefined) socket.resume()
      },
      (text) => log.warn('connection refused', { peer: key, reason: text }),
    )
  })
}

function tlsOptions(plan: ListenerPlan, tls: TlsPlan, files: TlsFiles): TlsOptions {
  if (tls.certFile === '' || tls.keyFile === '') {
    throw new Error('ssl_options.certfile and ssl_options.keyfile must be set')
  }
  return {
    ...socketOptions(plan),
    ...files.read(),
    requestCert: tls.verifyPeer,
    // A client without a certificate may still log in with a password. So `verifiedUser` checks
    // certificates, unless they are required.
    rejectUnauthorized: tls.verifyPeer && tls.requirePeer,
    handshakeTimeout: tls.handshakeMs,
  }
}

function watchTls(server: TlsServer, files: TlsFiles, log: Log): void {
  // This has to run before the server's own listener, which begins the handshake with the
  // certificates of that moment.
  server.prependListener('connection', () => reload(server, files, log))
  server.on('tlsClientError', (error, socket) => {
    const address = socket.remoteAddress ?? ''
    log.warn('TLS handshake failed', { peer: plainAddress(address), reason: reason(error) })
    socket.destroy()
  })
}

/** The user that the client's certificate proves. False if the certificate is not accepted. */
function verifiedUser(socket: TLSSocket, tls: TlsPlan, log: Log): string | undefined | false {
  const certificate = tls.verifyPeer ? socket.getPeerX509Certificate() : undefined
  if (certificate === undefined) return undefined
  if (socket.authorized) return certificateUser(certificate, tls.loginFrom)
  log.warn('client certificate refused', { reason: reason(socket.authorizationError) })
  socket.destroy()
  return false
}

function socketOptions(plan: ListenerPlan): {
  allowHalfOpen: boolean
  noDelay: boolean
  keepAlive: boolean
} {
  // With half-open sockets, we can still read and answer what a peer has sent before it closed its
  // side (see connection.ts).
  return { allowHalfOpen: true, noDelay: plan.noDelay, keepAlive: plan.keepAlive }
}

function reload(server: TlsServer, files: TlsFiles, log: Log): void {
  try {
    const changed = files.readIfChanged(performance.now())
    if (changed === undefined) return
    server.setSecureContext(changed)
    log.info('TLS certificate files read again')
  } catch (error) {
    log.error('TLS certificate files are unusable; the old ones stay', {
      code: 'tls_files_invalid',
      reason: reason(error),
    })
  }
}

function peerOf(
  socket: Socket,
  proxied: ProxiedPeers,
  user: string | undefined,
  web?: WebFacts,
): Peer | undefined {
  const { remoteAddress, localAddress } = socket
  if (remoteAddress === undefined || localAddress === undefined) {
    // The client has closed the socket already.
    socket.on('error', () => {})
    socket.destroy()
    return undefined
  }
  const { address, port, ...local } = proxied.get(proxyKey(socket)) ?? {
    address: plainAddress(remoteAddress),
    port: socket.remotePort ?? 0,
    localAddress: plainAddress(localAddress),
    localPort: socket.localPort ?? 0,
  }
  return {
    name: `${endpoint(address, port)} -> ${endpoint(local.localAddress, local.localPort)}`,
    address,
    port,
    ...local,
    loopback: isLoopback(address),
    tls: 'encrypted' in socket,
    certificateUser: user,
    ...(user === undefined ? {} : namesOf(socket as TLSSocket)),
    ...(web === undefined ? {} : { web }),
  }
}

function namesOf(socket: TLSSocket): Pick<Peer, 'certificateNames'> {
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return {}
  return {
    certificateNames: {
      distinguishedName: distinguishedName(certificate.subject),
      alternativeName: alternativeName(certificate.subjectAltName),
    },
  }
}

function proxyKey(socket: Socket): string {
  return endpoint(plainAddress(socket.remoteAddress ?? ''), socket.remotePort ?? 0)
}

function listen(server: Server, plan: ListenerPlan, host: string): Promise<Listener> {
  const options: ListenOptions & { reusePort?: boolean } = {
    port: plan.port,
    backlog: plan.backlog,
    ...(host === '' ? {} : { host }),
    ...(plan.shared ? { reusePort: true } : {}),
  }
  return new Promise((done, failed) => {
    server.once('error', failed)
    server.listen(options, () => {
      server.removeListener('error', failed)
      // After the start, only accept() can fail, if there are no more file descriptors. The
      // listener itself goes on.
      server.on('error', () => {})
      const { address, port } = server.address() as AddressInfo
      const closeHttpConnections = (): void =>
        (server as Partial<HttpServer>).closeAllConnections?.()
      done({ plan, address, port, close: () => server.close(), closeHttpConnections })
    })
  })
}

function reason(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
