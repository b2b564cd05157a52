// Gives a TLS server its certificates, and new ones when their files change. Connections that are open
// are not affected by that, except revoked ones and those of HTTPS (see trust-changes.ts).

import { createHmac, randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import type { SecureContext, Server, TLSSocket, TlsOptions } from 'node:tls'
import { remoteAddressOf } from '../../../shared/addresses.ts'
import { ticketKeyMs } from '../../../shared/config/gateway-threads.ts'
import type { Log } from '../../../shared/log.ts'
import type { FileTexts, KeptTlsFiles } from '../../../shared/tls-check.ts'
import { checkReplacement } from '../../../shared/tls-check.ts'
import type { SocketHolds } from '../admission/socket-holds.ts'
import type { TlsPlan } from '../listener-plan.ts'
import { distinguishedName } from './certificate.ts'
import { OcspStaple } from './ocsp-staple.ts'
import { RevokedClients } from './revoked-clients.ts'
import type { TlsFiles } from './tls-files.ts'
import { readTlsFiles, stampOf } from './tls-files.ts'
import { limitTls } from './tls-limits.ts'

/** Files are checked at most once a second, however many clients connect. */
const checkMs = 1000
const ticketKeyBytes = 48

/** A client whose certificate is not accepted. Its subject may be made up. */
export interface RefusedClient {
  readonly address: string
  readonly subject: string | undefined
  readonly reason: string
}

/** The TLS of one listener. */
export class ListenerTls {
  readonly plan: TlsPlan
  /** Called when a reload has brought other authorities or revocation lists. */
  onTrustChange: (() => void) | undefined
  onRefused: ((client: RefusedClient) => void) | undefined
  /** A socket that is closed tells neither of these. */
  private readonly clients = new WeakMap<
    Socket,
    { address: string; subject?: string | undefined }
  >()
  private readonly revoked = new RevokedClients((socket) => this.refuse(socket, 'CERT_REVOKED'))
  private readonly log: Log
  private readonly holds: SocketHolds
  private server: Server | undefined
  private files: TlsFiles
  private staple: OcspStaple | undefined
  private stamp: string
  /** When a certificate in the files becomes valid. They are read again then, though they have not changed. */
  private validAt = Number.POSITIVE_INFINITY
  private checkedAt = Number.NEGATIVE_INFINITY
  private shared: { readonly secret: Uint8Array; readonly listener: string } | undefined

  /** Throws if the files are unusable, unless earlier ones were kept. */
  constructor(plan: TlsPlan, log: Log, holds: SocketHolds, kept?: KeptTlsFiles) {
    this.plan = plan
    this.log = log
    this.holds = holds
    this.stamp = stampOf(plan)
    const texts = plan.group && kept?.[plan.group]
    try {
      this.files = this.readInPlaceOf(texts)
    } catch (error) {
      if (texts === undefined) throw error
      this.files = readTlsFiles(plan, texts)
      this.logUnusable(error as Error)
    }
    this.staple = this.newStaple()
  }

  /** Returns the server that `create` makes, and keeps its certificates up to date. */
  serve<S extends Server>(create: (options: TlsOptions) => S): S {
    const { handshakeMs, ocspFile, requirePeer, verifyPeer } = this.plan
    const server = create({
      ...this.files.main.options,
      requestCert: verifyPeer,
      // A client without a certificate may still log in with a password. So the acceptor checks
      // certificates, unless they are required.
      rejectUnauthorized: verifyPeer && requirePeer,
      handshakeTimeout: handshakeMs,
      SNICallback: (name, done) => done(null, this.contextFor(name)),
    })
    this.server = server
    // This has to run before the server's own listener, which begins the handshake with the
    // certificates of that moment.
    server.prependListener('connection', () => this.reloadIfChanged())
    server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      const reason = String(socket.authorizationError ?? error.code ?? error.message)
      if (socket.authorizationError) this.refuse(socket, reason)
      else this.logFailure(this.addressOf(socket), reason)
      socket.destroy()
    })
    limitTls(server, this.holds, (socket) =>
      this.log.warn('closing connection', {
        peer: this.addressOf(socket),
        reason: 'the client changes its TLS key too often',
      }),
    )
    const rotation = setInterval(() => this.setTicketKeys(), ticketKeyMs).unref()
    server.once('close', () => clearInterval(rotation))
    if (ocspFile) {
      server.on('OCSPRequest', (certificate, _issuer, done) => {
        const isMain = this.files.main.certificate.raw.equals(certificate)
        done(null, (isMain ? this.staple?.current() : undefined) as Buffer)
      })
    }
    return server
  }

  /** Remembers who is at a socket whose handshake has begun. `address` may be from a PROXY header. */
  watch(socket: TLSSocket, address: string): void {
    this.clients.set(socket, { address })
    if (!this.plan.verifyPeer) return
    if (this.plan.crlFile && this.onTrustChange === undefined) this.revoked.watch(socket)
    // This has to run before the server's own listener, which closes the socket if it refuses the certificate.
    socket.prependOnceListener('secure', () => {
      this.clients.set(socket, { address, subject: socket.getPeerX509Certificate()?.subject })
    })
  }

  /** Closes the socket of a client whose certificate is not accepted. */
  refuse(socket: TLSSocket, reason: string): void {
    const address = this.addressOf(socket)
    const subject = distinguishedName(this.clients.get(socket)?.subject)
    this.log.warn('client certificate refused', { peer: address, subject, reason })
    this.onRefused?.({ address, subject, reason })
    socket.destroy()
  }

  logFailure(peer: string, reason: string): void {
    this.log.warn('TLS handshake failed', { peer, reason })
  }

  /** Reads the files again. If one of them is unusable, all stays as it was. */
  reload(): void {
    const trust = trustOf(this.files)
    try {
      this.stamp = stampOf(this.plan)
      this.files = this.readInPlaceOf(this.files.certificateTexts)
      this.staple = this.newStaple()
      this.server?.setSecureContext(this.files.main.options)
      this.setTicketKeys()
      this.log.info('TLS certificate files read again')
      if (trustOf(this.files) === trust) return
      this.onTrustChange?.()
      this.revoked.check([this.files.main.options.crl ?? []].flat().map(String))
    } catch (error) {
      this.logUnusable(error as Error)
    }
  }

  /** Accepts the session tickets of all threads that have this secret and serve the same listener. */
  shareTickets(secret: Uint8Array, listener: string): void {
    this.shared = { secret, listener }
    this.setTicketKeys()
  }

  /** Shared keys change with the files as random ones do, so a revoked client cannot resume its session. */
  private setTicketKeys(): void {
    const { files, shared } = this
    this.server?.setTicketKeys(
      shared === undefined
        ? randomBytes(ticketKeyBytes)
        : createHmac('sha384', shared.secret)
            .update(`${shared.listener} ${files.main.certificate.fingerprint256} ${trustOf(files)}`)
            .digest(),
    )
  }

  private addressOf(socket: Socket): string {
    return this.clients.get(socket)?.address ?? remoteAddressOf(socket)
  }

  private readInPlaceOf(inUse: FileTexts | undefined): TlsFiles {
    this.validAt = Number.POSITIVE_INFINITY
    const files = readTlsFiles(this.plan)
    const starts = [files.main, ...files.sniHosts].map(({ certificate }) =>
      certificate.validFromDate.getTime(),
    )
    this.validAt = Math.min(...starts.filter((start) => start > Date.now()))
    if (inUse !== undefined) checkReplacement(this.plan, files.certificateTexts, inUse)
    return files
  }

  private newStaple(): OcspStaple | undefined {
    const { main, ocspResponse } = this.files
    const warn = (reason: string): void =>
      this.log.warn('the OCSP response is not stapled', { file: this.plan.ocspFile, reason })
    return ocspResponse && new OcspStaple(ocspResponse, main.certificate, warn)
  }

  private logUnusable({ message: reason }: Error): void {
    this.log.error('TLS certificate files are unusable; the old ones stay', {
      code: 'tls_files_invalid',
      reason,
    })
  }

  private reloadIfChanged(): void {
    const now = performance.now()
    if (now - this.checkedAt < checkMs) return
    this.checkedAt = now
    if (stampOf(this.plan) !== this.stamp || Date.now() >= this.validAt) this.reload()
  }

  private contextFor(name: string): SecureContext | undefined {
    // `checkHost` throws for some malformed names.
    if (!/^\w[\w.-]*$/.test(name)) return undefined
    return this.files.sniHosts.find(({ certificate }) => certificate.checkHost(name))?.context
  }
}

function trustOf(files: TlsFiles): string {
  return `${files.main.options.ca} ${files.main.options.crl}`
}
