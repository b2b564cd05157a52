// Opens listening sockets: plain ones, TLS, and both with HTTP for WebSockets.

import { randomUUID } from 'node:crypto'
import { lookup } from 'node:dns/promises'
import type { IncomingHttpHeaders, RequestListener } from 'node:http'
import { Server as HttpServer } from 'node:http'
import { createServer as createHttpsServer } from 'node:https'
import type { AddressInfo, ListenOptions, Server, Socket } from 'node:net'
import { BoundSocket, createServer, isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { createServer as createTlsServer } from 'node:tls'
import { AddressLimit } from '../../../shared/address-limit.ts'
import { plainAddress, remoteAddressOf } from '../../../shared/addresses.ts'
import type { Audit, AuditEntry } from '../../../shared/audit.ts'
import type { ForwardTarget } from '../../../shared/cluster.ts'
import { socketPathOf } from '../../../shared/listening-address.ts'
import type { Log } from '../../../shared/log.ts'
import { limitSockets } from '../../../shared/socket-limit.ts'
import { socketBelow } from '../../../shared/system/node-internals.ts'
import { forwardingServer, inheritOrigin, setOrigin } from '../http/forwarded-listener.ts'
import { addForwardedStranger } from '../http/forwarded-strangers.ts'
import type { CertifiedSocket } from '../http/http-app.ts'
import { oneByOne } from '../http/http-pipelining.ts'
import { isTrustedProxy, sourceOfRequest } from '../http/request-source.ts'
import { closeIfUnread } from '../http/unread-answers.ts'
import { serveWebSockets } from '../http/websocket-server.ts'
import type { ListenerPlan, TlsPlan, WebPlan } from '../listener-plan.ts'
import { endpoint } from '../peer-address.ts'
import type { Peer, WebFacts } from '../protocol.ts'
import { alternativeName, certificateUser, distinguishedName } from '../tls/certificate.ts'
import { awaitClientHello } from '../tls/client-hello.ts'
import { meterClient } from '../tls/metered-handshake.ts'
import type { RefusedClient } from '../tls/tls-server.ts'
import { ListenerTls } from '../tls/tls-server.ts'
import { closeOnTrustChange } from '../tls/trust-changes.ts'
import type { Transport } from '../transport.ts'
import { SocketTransport } from '../transport.ts'
import type { Pace } from './admission.ts'
import { atOnce, guardAccepts } from './admission.ts'
import type { ProxyFacts } from './proxy-header.ts'
import { readProxyHeader } from './proxy-header.ts'
import { countIfScarce } from './scarce-descriptors.ts'
import { SocketHolds } from './socket-holds.ts'
import { Strangers } from './strangers.ts'
import { localOrigins, removeStaleSocket } from './unix-socket.ts'

/** A listening socket. */
export interface Listener {
  readonly plan: ListenerPlan
  readonly address: string
  readonly port: number
  /** In a cluster: where clients of that address are forwarded to. */
  readonly forward?: ForwardTarget
  /** Accepts no further connections. Those that are open stay. */
  close(): void
  /** Ends the HTTP connections, which belong to no session. */
  closeHttpConnections(): void
  /** Reads the certificate files again, if it has any. */
  reloadTls(): void
  /** If it has TLS and shares its port: see `ListenerTls.shareTickets`. */
  shareTickets?(secret: Uint8Array): void
}

/**
 * Called for each new connection. For TLS this is after the handshake, for a WebSocket after the
 * upgrade.
 */
export type OnTransport = (transport: Transport, peer: Peer) => void

/** The clients behind a proxy, by the socket on which their PROXY header has come. */
const proxied = new WeakMap<Socket, ProxyFacts>()

/** Makes the server that speaks to clients, with TLS or without. */
type Create = (tls: ListenerTls | undefined) => Server | Promise<Server>

/** Who is at the other end. Undefined if the socket is closed, or its certificate was refused. */
type PeerFor = (socket: Socket, web?: WebFacts, headers?: IncomingHttpHeaders) => Peer | undefined

/**
 * Opens the listeners of a plan: one, or one for each address of a host name. Throws an Error whose
 * message names the address and the reason.
 */
export function openListeners(
  plan: ListenerPlan,
  log: Log,
  onTransport: OnTransport,
  pace: Pace = atOnce,
  audit?: Audit,
): Promise<Listener[]> {
  const create: Create = (tls) => {
    const peerFor: PeerFor = (socket, web, headers) => {
      const user = tls && verifiedUser(socket as TLSSocket, tls)
      return user === false ? undefined : peerOf(socket, user, plan, web, headers)
    }
    return plan.web === undefined
      ? socketServer(plan, tls, peerFor, onTransport)
      : websocketServer(httpServer(plan, tls), plan.web, pace, peerFor, onTransport)
  }
  return openServers(plan, log, pace, create, false, audit)
}

/** As `openListeners`, for HTTP requests. */
export function openHttpListeners(
  plan: ListenerPlan,
  log: Log,
  onRequest: RequestListener,
  pace: Pace = atOnce,
  audit?: Audit,
): Promise<Listener[]> {
  const serve: RequestListener = (request, response) => {
    // A socket that was reset has no address for limits and the audit log. Once asked, it remembers it.
    if (!request.socket.remoteAddress) return void request.socket.destroy()
    closeIfUnread(request.socket, response, plan.requestMs * 6)
    onRequest(request, response)
  }
  const create: Create = (tls) => {
    const server = httpServer(plan, tls).on('request', oneByOne(serve))
    if (tls?.plan.verifyPeer) closeOnTrustChange(server, tls)
    return server.on('secureConnection', (socket: TLSSocket & CertifiedSocket) => {
      // Browsers may show a certificate that is meant for other sites. That counts as none.
      const counts = socket.authorized || reason(socket.authorizationError) === 'CERT_REVOKED'
      const user = counts && tls && verifiedUser(socket, tls)
      socket.certificateUser = user === false ? undefined : user
    })
  }
  return openServers(plan, log, pace, create, true, audit)
}

async function openServers(
  plan: ListenerPlan,
  log: Log,
  pace: Pace,
  create: Create,
  isHttp: boolean,
  audit: Audit | undefined,
): Promise<Listener[]> {
  const opened: Listener[] = []
  try {
    for (const host of await resolve(plan.host)) {
      const holds = new SocketHolds(pace)
      const tls = plan.tls && new ListenerTls(plan.tls, log, holds, plan.keptTlsFiles)
      if (tls !== undefined) tls.onRefused = (client) => audit?.(refusedLogin(plan, client))
      const server = await createPlanned(plan, tls, log, pace, create)
      if (plan.socketsMax !== undefined) limitSockets(server, plan.socketsMax, log)
      const strangers = isHttp ? undefined : new Strangers(holds, log)
      server.prependListener('connection', (socket) =>
        strangers === undefined ? countIfScarce(socket, log) : strangers.watch(socket),
      )
      const listener = await (plan.forwarded
        ? listenForwarded(server, plan, host, log)
        : listen(server, plan, host))
      const shareTickets = (secret: Uint8Array): void =>
        tls?.shareTickets(secret, `${plan.protocol} ${host} ${plan.port}`)
      opened.push({
        ...listener,
        reloadTls: () => tls?.reload(),
        ...(plan.shared && { shareTickets }),
      })
      if (!plan.forwarded) guardAccepts(server, pace, log, isHttp)
    }
  } catch (error) {
    for (const listener of opened) listener.close()
    throw new Error(`cannot listen on ${plan.host || '*'}:${plan.port}: ${reason(error)}`)
  }
  return opened
}

function refusedLogin({ protocol }: ListenerPlan, client: RefusedClient): AuditEntry {
  const { address, subject, reason: error } = client
  return {
    event: 'login',
    outcome: 'refused',
    user: undefined,
    address,
    protocol,
    details: { subject, error },
    reason: 'certificate',
  }
}

async function resolve(host: string): Promise<readonly string[]> {
  if (host === '' || isIP(host) !== 0 || socketPathOf(host) !== undefined) return [host]
  const found = await lookup(host, { all: true })
  return [...new Set(found.map((item) => item.address))]
}

/**
 * The server that listens. If the plan asks for it, that is one in front of the real server: it reads
 * the PROXY header, counts the sockets of each address, and waits for the first message of TLS, in this order.
 */
async function createPlanned(
  plan: ListenerPlan,
  tls: ListenerTls | undefined,
  log: Log,
  pace: Pace,
  create: Create,
): Promise<Server> {
  const { proxyMs, socketsPerAddress, trustedProxies = [] } = plan
  const server = await create(tls)
  if (plan.forwarded) server.prependListener('secureConnection', inheritOrigin)
  else if (socketPathOf(plan.host) !== undefined)
    server.prependListener('secureConnection', (socket) =>
      setOrigin(socket, socketBelow(socket) ?? {}),
    )
  const plain = plan.tls?.allowsPlain ? await create(undefined) : undefined
  const limit = socketsPerAddress === undefined ? undefined : new AddressLimit(socketsPerAddress)
  if (proxyMs === undefined && tls === undefined && limit === undefined) return server

  const refuse = (peer: string, why: string): void =>
    log.warn('connection refused', { peer, reason: why })
  const admit = (socket: Socket, address = remoteAddressOf(socket)): void => {
    if (limit?.admit(socket, address) === false) {
      refuse(address, `max_connections_per_address (${socketsPerAddress}) is reached`)
      socket.destroy()
    } else if (tls === undefined) handOver(socket, server)
    else {
      const begin = (): void => {
        const secure = meterClient(socket, tls.plan, pace, () => handOver(socket, server))
        if (secure !== undefined) tls.watch(secure, address)
      }
      awaitClientHello(socket, tls.plan, {
        onHello: () => pace('hello', begin),
        onPlain: plain && (() => handOver(socket, plain)),
        onFailure: (why) => tls.logFailure(address, why),
      })
    }
  }
  const front = createServer({ ...socketOptions(plan), pauseOnConnect: true }, (socket) => {
    socket.on('error', () => {})
    if (proxyMs === undefined) return admit(socket)
    const proxy = endpoint(remoteAddressOf(socket), socket.remotePort ?? 0)
    if (trustedProxies.length > 0 && !isTrustedProxy(remoteAddressOf(socket), trustedProxies)) {
      refuse(proxy, 'this listener needs a PROXY header, and the address is not in trusted_proxies')
      return void socket.destroy()
    }
    const onHeader = (facts: ProxyFacts | undefined): void => {
      if (facts !== undefined) proxied.set(socket, facts)
      admit(socket, facts?.address)
    }
    readProxyHeader(socket, proxyMs, onHeader, (why) => refuse(proxy, why))
  })
  // An HTTP server enforces its timeouts only after it has heard that it listens.
  const inners = plain === undefined ? [server] : [server, plain]
  for (const inner of inners) {
    front.once('listening', () => inner.emit('listening')).once('close', () => inner.close())
  }
  const closeAllConnections = (): void => {
    for (const inner of inners) (inner as Partial<HttpServer>).closeAllConnections?.()
  }
  return Object.assign(front, { closeAllConnections })
}

async function listenForwarded(
  server: Server,
  plan: ListenerPlan,
  host: string,
  log: Log,
): Promise<Omit<Listener, 'reloadTls'>> {
  const key = randomUUID()
  const front = forwardingServer(key, (socket) => {
    addForwardedStranger(socket, log)
    handOver(socket, server)
  })
  front.once('listening', () => server.emit('listening')).once('close', () => server.close())
  const listener = await listen(
    front,
    { ...plan, port: 0, backlog: 4096, shared: false },
    '127.0.0.1',
  )
  guardAccepts(front, atOnce, log, true)
  return {
    ...listener,
    plan,
    address: host || '::',
    port: plan.port,
    forward: { port: listener.port, key },
  }
}

function handOver(socket: Socket, server: Server): void {
  if (socket.destroyed) return
  server.emit('connection', socket)
  // Only HTTP needs this: TLS reads from the socket's handle, and a plain transport resumes when it
  // starts.
  if (server instanceof HttpServer) socket.resume()
}

function socketServer(
  plan: ListenerPlan,
  tls: ListenerTls | undefined,
  peerFor: PeerFor,
  onTransport: OnTransport,
): Server {
  // Once something was read from a socket, its way of reading can no longer be changed.
  const fresh = plan.proxyMs === undefined && plan.tls === undefined
  const accept = (socket: Socket): void => {
    const peer = peerFor(socket)
    if (peer !== undefined) onTransport(new SocketTransport(socket, fresh), peer)
  }
  const options = socketOptions(plan)
  return tls === undefined
    ? createServer({ ...options, pauseOnConnect: true }, accept)
    : tls.serve((secure) => createTlsServer({ ...options, ...secure }, accept))
}

async function websocketServer(
  server: HttpServer,
  web: WebPlan,
  pace: Pace,
  peerFor: PeerFor,
  onTransport: OnTransport,
): Promise<Server> {
  await serveWebSockets(server, web, pace, (transport, socket, facts, headers) => {
    const peer = peerFor(socket, facts, headers)
    if (peer !== undefined) onTransport(transport, peer)
  })
  return server
}

function httpServer(plan: ListenerPlan, tls: ListenerTls | undefined): HttpServer {
  const { requestMs } = plan
  const options = {
    ...socketOptions(plan),
    headersTimeout: requestMs,
    requestTimeout: requestMs * 30,
    // Each check closes all sockets that are overdue in one piece, so it must not let many gather.
    connectionsCheckingInterval: Math.min(requestMs, 250),
  }
  return tls === undefined
    ? new HttpServer(options)
    : tls.serve((secure) => createHttpsServer({ ...options, ...secure }))
}

/** The user that the client's certificate proves. False if the certificate is not accepted. */
function verifiedUser(socket: TLSSocket, tls: ListenerTls): string | undefined | false {
  const certificate = tls.plan.verifyPeer ? socket.getPeerX509Certificate() : undefined
  if (certificate === undefined) return undefined
  // A resumed session keeps the verdict of its first handshake.
  const hasExpired = socket.isSessionReused() && Date.parse(certificate.validTo) < Date.now()
  if (socket.authorized && !hasExpired) return certificateUser(certificate, tls.plan.loginFrom)
  tls.refuse(socket, hasExpired ? 'CERT_HAS_EXPIRED' : reason(socket.authorizationError))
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

function peerOf(
  socket: Socket,
  user: string | undefined,
  plan: ListenerPlan,
  web?: WebFacts,
  headers: IncomingHttpHeaders = {},
): Peer | undefined {
  const { remoteAddress, localAddress } = socket
  if (remoteAddress === undefined || localAddress === undefined) {
    // The client has closed the socket already.
    socket.on('error', () => {})
    socket.destroy()
    return undefined
  }
  const facts = proxied.get(socketBelow(socket) ?? socket)
  const { address, port, ...local } = facts ?? {
    address: plainAddress(remoteAddress),
    port: socket.remotePort ?? 0,
    localAddress: plainAddress(localAddress),
    localPort: socket.localPort ?? 0,
  }
  const source = sourceOfRequest(
    address,
    headers,
    plan.trustedProxies ?? [],
    plan.web?.origins ?? [],
  )
  // A proxy that names no client may connect for one that is anywhere.
  const isUnnamed = plan.proxyMs !== undefined && facts === undefined
  return {
    // `X-Forwarded-For` has no port, so names would not be unique with its address.
    name: `${endpoint(address, port)} -> ${endpoint(local.localAddress, local.localPort)}`,
    ...source,
    port,
    ...local,
    loopback: source.loopback && !isUnnamed,
    tls: 'encrypted' in socket,
    certificateUser: user,
    ...(user === undefined ? {} : namesOf(socket as TLSSocket, plan.tls)),
    ...(web === undefined ? {} : { web }),
  }
}

function namesOf(socket: TLSSocket, tls: TlsPlan | undefined): Pick<Peer, 'certificateNames'> {
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return {}
  return {
    certificateNames: {
      distinguishedName: distinguishedName(certificate.subject),
      alternativeName: alternativeName(certificate.subjectAltName, tls?.clientIdFrom),
    },
  }
}

async function listen(
  server: Server,
  plan: ListenerPlan,
  host: string,
): Promise<Omit<Listener, 'reloadTls'>> {
  const path = socketPathOf(host)
  if (path !== undefined) {
    await removeStaleSocket(path)
    server.prependListener('connection', localOrigins(host))
  }
  const options: ListenOptions & { reusePort?: boolean } = {
    ...(path === undefined ? { port: plan.port, ...(host !== '' && { host }) } : { path }),
    backlog: plan.backlog,
    ...(plan.shared ? { reusePort: true } : {}),
  }
  return new Promise((done, failed) => {
    // The system would also share the port with another broker of this user, and give that half of the clients.
    if (plan.shared && !plan.joinsPorts)
      new BoundSocket({ host: host || '0.0.0.0', port: plan.port }).close()
    server.once('error', failed)
    server.listen(options, () => {
      server.removeListener('error', failed)
      // After the start, only accept() can fail, if there are no more file descriptors. The
      // listener itself goes on.
      server.on('error', () => {})
      const { address, port } =
        path === undefined ? (server.address() as AddressInfo) : { address: host, port: 0 }
      const closeHttpConnections = (): void =>
        (server as Partial<HttpServer>).closeAllConnections?.()
      done({ plan, address, port, close: () => server.close(), closeHttpConnections })
    })
  })
}

function reason(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
