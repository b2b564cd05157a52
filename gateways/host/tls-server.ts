// Gives a TLS server its certificates, and new ones when their files change. Connections that are open
// are not affected by that, except those of HTTPS (see trust-changes.ts).

import type { SecureContext, Server, TlsOptions } from 'node:tls'
import { plainAddress, remoteAddressOf } from '../../shared/addresses.ts'
import type { Log } from '../../shared/log.ts'
import type { KeptTlsFiles } from '../../shared/tls-check.ts'
import type { TlsPlan } from './listener-plan.ts'
import type { SocketHolds } from './socket-holds.ts'
import type { TlsFiles } from './tls-files.ts'
import { readTlsFiles, stampOf } from './tls-files.ts'
import { limitTls } from './tls-limits.ts'

/** Files are checked at most once a second, however many clients connect. */
const checkMs = 1000

/** The TLS of one listener. */
export class ListenerTls {
  readonly plan: TlsPlan
  /** Called when a reload has brought other authorities or revocation lists. */
  onTrustChange: (() => void) | undefined
  private readonly log: Log
  private readonly holds: SocketHolds
  private server: Server | undefined
  private files: TlsFiles
  private stamp: string
  private checkedAt = Number.NEGATIVE_INFINITY

  /** Throws if the files are unusable, unless earlier ones were kept. */
  constructor(plan: TlsPlan, log: Log, holds: SocketHolds, kept?: KeptTlsFiles) {
    this.plan = plan
    this.log = log
    this.holds = holds
    this.stamp = stampOf(plan)
    try {
      this.files = readTlsFiles(plan)
    } catch (error) {
      const texts = plan.group && kept?.[plan.group]
      if (texts === undefined) throw error
      this.files = readTlsFiles(plan, texts)
      this.logUnusable(error as Error)
    }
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
      this.logFailure(remoteAddressOf(socket), reason)
      socket.destroy()
    })
    limitTls(server, this.holds, ({ remoteAddress = '' }) =>
      this.log.warn('closing connection', {
        peer: plainAddress(remoteAddress),
        reason: 'the client changes its TLS key too often',
      }),
    )
    if (ocspFile) {
      server.on('OCSPRequest', (certificate, _issuer, done) => {
        const { main, ocspResponse } = this.files
        done(null, (main.certificate.raw.equals(certificate) ? ocspResponse : undefined) as Buffer)
      })
    }
    return server
  }

  logFailure(peer: string, reason: string): void {
    this.log.warn('TLS handshake failed', { peer, reason })
  }

  /** Reads the files again. If one of them is unusable, all stays as it was. */
  reload(): void {
    const trust = trustOf(this.files)
    try {
      this.stamp = stampOf(this.plan)
      this.files = readTlsFiles(this.plan)
      // This also changes the keys of session tickets, so a revoked client cannot resume its session.
      this.server?.setSecureContext(this.files.main.options)
      this.log.info('TLS certificate files read again')
      if (trustOf(this.files) !== trust) this.onTrustChange?.()
    } catch (error) {
      this.logUnusable(error as Error)
    }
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
    if (stampOf(this.plan) !== this.stamp) this.reload()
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
