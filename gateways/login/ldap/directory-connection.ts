// One connection to a directory server, with the few operations that logins need.

import type { Socket } from 'node:net'
import { connect, isIP } from 'node:net'
import type { ConnectionOptions, TLSSocket } from 'node:tls'
import type { Entry, SearchOptions } from 'ldapts'
import { BerReader, Client, EqualityFilter, ProtocolOperation, ResultCodeError } from 'ldapts'
import { connectTls } from '../../host/outgoing-tls.ts'
import type { LdapBind } from '../backend.ts'
import type { CurrentTls } from '../client-tls.ts'
import { serverLookup as lookup } from '../server-lookup.ts'
import { makeReaderStrict } from './strict-reader.ts'

export interface DirectoryServer {
  readonly host: string
  readonly port: number
  readonly security: 'none' | 'tls' | 'starttls'
  readonly tls: CurrentTls
}

/** Result codes of RFC 4511: noSuchObject and invalidDNSyntax. */
const noEntryCodes = [32, 34]
/** Those, invalidCredentials, and what servers answer for locked and disabled accounts. */
const refusedBindCodes = [...noEntryCodes, 19, 48, 49, 53]
/** Asks for no attributes. */
const noAttributes = ['1.1']
/** A server that sends more in answer to one request is cut off, so that memory is bounded. */
const answerBytesMax = 4 * 1024 * 1024
/** The result code of a bind lies within so many bytes. */
const headBytes = 32

makeReaderStrict()

export class DirectoryConnection {
  private readonly server: DirectoryServer
  private readonly client: Client
  private readonly socket: Socket
  private bound: LdapBind | undefined
  private needsUpgrade: boolean
  private answerBytes = 0
  /** The first bytes of the answer to the last request. */
  private answerHead: Buffer[] = []

  /** The first call, which must be `bind`, has to follow at once. */
  constructor(server: DirectoryServer) {
    const { host, port, security } = server
    this.server = server
    this.needsUpgrade = security === 'starttls'
    this.socket = this.limited(
      security === 'tls'
        ? connectTls({ ...this.tlsOptions(), port, lookup })
        : connect({ host, port, lookup }),
    )
    this.socket.setNoDelay()
    const ownSocket = (): Socket => this.socket
    const upgrade = (options: unknown): Socket =>
      this.limited(connectTls(options as ConnectionOptions))
    this.client = new Client({
      url: security === 'tls' ? 'ldaps://' : 'ldap://',
      createConnection: ownSocket,
      createSecureConnection: (security === 'tls' ? ownSocket : upgrade) as () => TLSSocket,
    })
  }

  close(): void {
    this.socket.destroy()
  }

  /** Whether the server accepts this name and password. */
  async bind(bind: LdapBind): Promise<boolean> {
    if (this.needsUpgrade) await this.client.startTLS(this.tlsOptions())
    this.needsUpgrade = false
    this.bound = undefined
    this.beginRequest()
    // The library would take a string such as EXTERNAL for a SASL mechanism, and a client of that name
    // would be let in by the broker's own certificate.
    const name = { toString: () => bind.dn } as unknown as string
    try {
      await this.client.bind(name, bind.password)
    } catch (error) {
      if (hasCode(error, refusedBindCodes)) return false
      throw error
    }
    if (!acceptsBind(Buffer.concat(this.answerHead)))
      throw new Error('the answer to a bind is malformed')
    this.bound = bind
    return true
  }

  isBoundAs({ dn, password }: LdapBind): boolean {
    return this.bound?.dn === dn && this.bound.password === password
  }

  /** The DNs of entries whose attribute has this value; undefined if `base` does not exist. */
  async find(
    base: string,
    scope: 'base' | 'one' | 'sub',
    attribute: string,
    value: string,
  ): Promise<string[] | undefined> {
    const filter = new EqualityFilter({ attribute, value })
    const entries = await this.search(base, { scope, filter, attributes: noAttributes })
    return entries?.map(({ dn }) => dn)
  }

  /** The DN of an entry as the server spells it; undefined if it does not exist. */
  async lookUp(dn: string): Promise<string | undefined> {
    return (await this.search(dn, { scope: 'base', attributes: noAttributes }))?.[0]?.dn
  }

  /** The values of an attribute; undefined if the entry does not exist. */
  async read(dn: string, attribute: string): Promise<string[] | undefined> {
    const [entry] = (await this.search(dn, { scope: 'base', attributes: [attribute] })) ?? []
    if (entry === undefined) return undefined
    return Object.entries(entry)
      .filter(([name]) => name.toLowerCase() === attribute.toLowerCase())
      .flatMap(([, values]) => [values].flat().map(String))
  }

  private async search(base: string, options: SearchOptions): Promise<Entry[] | undefined> {
    this.beginRequest()
    try {
      return (await this.client.search(base, options)).searchEntries
    } catch (error) {
      if (hasCode(error, noEntryCodes)) return undefined
      throw error
    }
  }

  // The library would open a new connection, and go on there unbound and without StartTLS.
  private beginRequest(): void {
    if (this.socket.destroyed) throw new Error('the connection was closed')
    this.answerBytes = 0
    this.answerHead = []
  }

  private tlsOptions(): ConnectionOptions {
    const { host, tls } = this.server
    return { host, ...(isIP(host) === 0 && { servername: host }), ...tls() }
  }

  private limited(socket: Socket): Socket {
    return socket.on('data', (chunk) => {
      if (this.answerBytes < headBytes) this.answerHead.push(chunk)
      this.answerBytes += chunk.length
      if (this.answerBytes > answerBytesMax) this.close()
    })
  }
}

/** The library takes an answer of another kind, or one without a result code, for a success. */
function acceptsBind(answer: Buffer): boolean {
  const reader = new BerReader(answer)
  reader.readSequence()
  reader.readInt()
  return reader.readSequence() === ProtocolOperation.LDAP_RES_BIND && reader.readEnumeration() === 0
}

function hasCode(error: unknown, codes: readonly number[]): boolean {
  return error instanceof ResultCodeError && codes.includes(error.code)
}
