// Connections between nodes. They use TLS with a pre-shared key that is derived from `cluster.secret`, so both
// sides are authenticated without certificates. The first frame says what a connection is for.

import { randomUUID } from 'node:crypto'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import type { LookupFunction, Server, Socket } from 'node:net'
import type { SecureContext } from 'node:tls'
import { connect, createSecureContext, createServer } from 'node:tls'
import { remoteAddressOf } from '../../../shared/addresses.ts'
import type { LogLine } from '../../../shared/bus/mail.ts'
import type { ClientOrigin } from '../../../shared/cluster.ts'
import type { NodeRequest } from '../../../shared/node-control.ts'
import { sharedLookups, socketLookup } from '../../../shared/system/name-lookups.ts'
import type { NodeAddress } from '../rules/member-list.ts'
import { bindHostOf } from './cluster-plan.ts'
import { readFrame, writeFrame } from './frames.ts'
import { HandshakeLimit } from './handshake-limit.ts'
import { LinkWatch } from './link-watch.ts'
import { NameHolders } from './name-holders.ts'

export type LinkRequest =
  /** Both sides send their status in turns. */
  | { readonly purpose: 'pings' }
  /** The bytes of a client follow, for the leader. */
  | { readonly purpose: 'client'; readonly protocol: string; readonly origin: ClientOrigin }
  /** The bridge of the gateway with the name `node` follows, for the leader. */
  | { readonly purpose: 'bridge'; readonly node: string; readonly group: number }
  /** The other side sends a snapshot of its replica. */
  | { readonly purpose: 'snapshot'; readonly group: number }
  /** The requests of a backup follow, for the leader (see backup-link.ts). */
  | { readonly purpose: 'backup'; readonly group: number }
  /** The channels of a standby at another site follow, for a leader (core/cluster/node/standby/cluster-primary.ts). */
  | { readonly purpose: 'standby' }
  | PeerRequest
  /** The leader of the group is to hand it over, to the holder that it chooses unless `to` names one. */
  | { readonly purpose: 'handOver'; readonly group: number; readonly to?: string }
  /** A node that is no member yet asks who is (see formation.ts). */
  | { readonly purpose: 'members'; readonly node: NodeAddress }
  | { readonly purpose: 'reloadTls' }
  | { readonly purpose: 'log'; readonly lines: readonly LogLine[] }
  /** The other side sends a NodeAnswer. */
  | { readonly purpose: 'control'; readonly request: NodeRequest }
  | { readonly purpose: 'drain'; readonly drained: boolean }
  /** See `isFavoured` in ClusterMember. */
  | { readonly purpose: 'favour'; readonly isFavoured: boolean }

/** The records between two shards follow. The leader of `to` first sends its own epoch. */
export interface PeerRequest {
  readonly purpose: 'peer'
  readonly from: number
  readonly to: number
  readonly epoch: number
}

interface Hello {
  readonly from: string
  readonly to: string
  /** What all nodes must agree on. */
  readonly terms: string
  readonly request: LinkRequest
  /** See `NodeLinks.process`. */
  readonly process: string
  /** The id of a link that both nodes are to watch. */
  readonly id: string | undefined
}

/**
 * Increased with every change to what nodes say to each other, which includes the requests of gateways and shards.
 * Nodes with different numbers refuse each other, so no code has to provide for a node of another version.
 */
const protocolVersion = 9

/** With TLS 1.3, a server could present a certificate in place of the key. This cipher allows only the key. */
export const pskOptions = {
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  maxVersion: 'TLSv1.2',
  // Some systems prefer P-384, with which a handshake takes four times as long, on the thread that carries all messages.
  ecdhCurve: 'X25519:P-256:P-384',
  // No certificate is trusted, so Node.js need not load its root certificates.
  ca: [] as string[],
  allowHalfOpen: true,
} as const

/** A refusal that begins like this ends the process that gets it. */
const nameTaken = 'another process already runs as this node'

/** Every version words its refusal like this. */
const protocolsInRefusal = /with protocol (\d+).*, but this node has protocol (\d+)/
const upgradeAdvice =
  'these versions of Warren cannot work together, so upgrade the remaining nodes, one at a time'

const handshakeMs = 10_000
/** A connection that was made in advance is closed if it is not used for so long. */
const spareMs = 8000
/** TCP sends a lost packet five times within so long. */
const silenceMinMs = 10_000
/** These stay open for as long as a leader lasts. Pings and snapshots have timeouts of their own. */
const watchedPurposes: readonly LinkRequest['purpose'][] = ['bridge', 'peer']

export class NodeLinks {
  readonly own: NodeAddress
  /**
   * For each node that answers pings, its IP address. All connections go there without a question to DNS, since
   * a takeover must not wait for a name server, which may have been on the machine that has died.
   */
  readonly addresses: Map<string, string> = new Map()
  readonly watch: LinkWatch
  /** Tells this process from all others that have run under its name. */
  readonly process: string = randomUUID()
  readonly holders: NameHolders = new NameHolders()
  /** Another node has refused this process, since it hears another one with its name. */
  onNameTaken: (text: string) => void = () => {}
  /** After so long, an idle connection is probed, since firewalls would forget it, and a stalled one is closed. */
  private readonly silenceMs: number
  private readonly key: Buffer
  private readonly terms: string = `protocol ${protocolVersion}`
  /** Node.js would make one for each connection. */
  private readonly secureContext: SecureContext = createSecureContext(pskOptions)
  /** A node that is down is asked for again and again, also while a name server is silent. */
  private readonly lookup: LookupFunction = socketLookup(sharedLookups(lookup))
  /** Open connections of both directions, with the name of the other node. */
  private readonly sockets: Map<Socket, string> = new Map()
  /** Those of them that were made in advance, and have no purpose yet. */
  private readonly spares: Map<Socket, string> = new Map()

  constructor(own: NodeAddress, key: Buffer, failureTimeoutMs = 0) {
    this.own = own
    this.silenceMs = Math.max(silenceMinMs, failureTimeoutMs)
    this.watch = new LinkWatch(this.silenceMs)
    this.key = key
  }

  /** If `serve` fails, the connection is closed. */
  async listen(
    serve: (request: LinkRequest, socket: Socket) => Promise<void>,
    host = '',
  ): Promise<Server> {
    const accept = async (socket: Socket): Promise<void> => {
      const timer = setTimeout(() => socket.destroy(), handshakeMs)
      const hello = await readFrame<Hello>(socket).finally(() => clearTimeout(timer))
      const refusal = await this.refusalOf(hello)
      this.track(socket, hello.from, hello.id)
      await writeFrame(socket, refusal)
      if (refusal === null) await serve(hello.request, socket)
      else socket.destroySoon()
    }
    const limit = new HandshakeLimit()
    const server = createServer(
      { ...pskOptions, noDelay: true, pskCallback: () => this.key, handshakeTimeout: handshakeMs },
      (socket) => {
        socket.on('error', () => {})
        limit.onProved(socket)
        accept(socket).catch(() => socket.destroy())
      },
    )
    server.on('connection', (socket: Socket) => limit.onConnection(socket))
    server.on('tlsClientError', (_, socket) => socket.destroy())
    await once(server.listen(this.own.port, bindHostOf(this.own, host)), 'listening')
    // Only accept() can fail from here on, when there are no file descriptors left.
    return server.on('error', () => {})
  }

  private async refusalOf({ from, to, terms, process }: Hello): Promise<string | null> {
    const { name } = this.own
    if (terms !== this.terms || to !== name)
      return withAdvice(`it is ${name} with ${this.terms}, but this node has ${terms}`)
    if (!(await this.holders.isHeldByOther(from, process))) return null
    return `${nameTaken}: ${name} reaches ${from} at ${this.addresses.get(from)}. Give each machine a name of its own in cluster.node, or stop the other one first`
  }

  /**
   * Opens a connection to a node. Throws with the reason if that does not work. `timeoutMs` is only for
   * TCP's handshake, which even an overloaded machine answers at once. `onSocket` lets the caller give up.
   */
  async open(
    node: NodeAddress,
    request: LinkRequest,
    timeoutMs: number = handshakeMs,
    onSocket?: (socket: Socket) => void,
  ): Promise<Socket> {
    const to = node.name
    const known = this.addresses.get(to)
    const spare = request.purpose === 'bridge' ? this.takeSpare(to) : undefined
    const socket = spare ?? this.dial(node)
    const id = watchedPurposes.includes(request.purpose) ? randomUUID() : undefined
    onSocket?.(socket)
    const giveUp = (): void => void socket.destroy(new Error('it does not answer'))
    const answerMs = Math.max(timeoutMs, handshakeMs)
    let timer = setTimeout(giveUp, spare === undefined ? timeoutMs : answerMs)
    socket.once('connect', () => {
      clearTimeout(timer)
      timer = setTimeout(giveUp, answerMs)
    })
    try {
      if (spare === undefined) await once(socket, 'secureConnect')
      await writeFrame(socket, {
        from: this.own.name,
        to,
        terms: this.terms,
        request,
        process: this.process,
        id,
      } satisfies Hello)
      const refusal = await readFrame<string | null>(socket)
      if (refusal?.startsWith(nameTaken)) this.onNameTaken(refusal)
      if (refusal !== null) throw new Error(withAdvice(refusal))
      this.track(socket, to, id)
      const address = remoteAddressOf(socket)
      if (request.purpose === 'pings' && address !== '') this.addresses.set(to, address)
      return socket
    } catch (error) {
      socket.destroy()
      if (request.purpose === 'pings' && this.addresses.get(to) === known) this.addresses.delete(to)
      throw isWrongKey(error) ? new Error('it has another cluster.secret') : error
    } finally {
      clearTimeout(timer)
    }
  }

  /** Does the handshakes for a bridge to a node that is about to lead, so that clients need not wait for them. */
  prepareBridge(node: NodeAddress): void {
    const { spares } = this
    const socket = this.dial(node)
    socket.setTimeout(spareMs, () => socket.destroy())
    socket.once('secureConnect', () => spares.set(socket, node.name))
    socket.once('close', () => spares.delete(socket))
    this.track(socket, node.name)
  }

  /** Closes all connections with a node that is down. TCP would take minutes to find that out. */
  drop(name: string): void {
    for (const [socket, other] of this.sockets) if (other === name) socket.destroy()
  }

  private dial({ name, host, port }: NodeAddress): Socket {
    const socket = connect({
      ...pskOptions,
      secureContext: this.secureContext,
      host: this.addresses.get(name) ?? host,
      port,
      lookup: this.lookup,
      pskCallback: () => ({ psk: this.key, identity: 'warren' }),
      checkServerIdentity: () => undefined,
    })
    return socket.setNoDelay().on('error', () => {})
  }

  private takeSpare(name: string): Socket | undefined {
    for (const [socket, other] of this.spares) {
      if (other !== name || !socket.readable) continue
      this.spares.delete(socket)
      return socket.setTimeout(0)
    }
    return undefined
  }

  private track(socket: Socket, name: string, id?: string): void {
    if (socket.destroyed) return
    socket.setKeepAlive(true, this.silenceMs)
    if (id !== undefined) this.watch.add(id, name, socket)
    this.sockets.set(socket, name)
    socket.once('close', () => this.sockets.delete(socket))
  }
}

export function isWrongKey(error: unknown): boolean {
  return /BAD_RECORD_MAC|DECRYPT/.test((error as NodeJS.ErrnoException).code ?? '')
}

/** Both the refusing and the refused node add it, since the other one may be of a version that does not. */
function withAdvice(refusal: string): string {
  const [, other, own] = protocolsInRefusal.exec(refusal) ?? []
  return other === own || refusal.endsWith(upgradeAdvice) ? refusal : `${refusal}: ${upgradeAdvice}`
}
