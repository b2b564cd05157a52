// One connection to a directory server, with the few operations that logins need.

import type { Socket } from 'node:net'
import { connect, isIP } from 'node:net'
import type { ConnectionOptions, TLSSocket } from 'node:tls'
import type { Entry, SearchOptions } from 'ldapts'
import { BerReader, Client, EqualityFilter, OrFilter, ProtocolOperation } from 'ldapts'
import { connectTls } from '../../host/tls/outgoing-tls.ts'
import type { Denial, LdapBind } from '../backend.ts'
import type { CurrentTls } from '../client-tls.ts'
import { serverLookup as lookup } from '../server-lookup.ts'
import { hasCode, limitCodes, noEntryCodes, refusalOf } from './result-codes.ts'

export interface DirectoryServer {
  readonly host: string
  readonly port: number
  readonly security: 'none' | 'tls' | 'starttls'
  readonly tls: CurrentTls
}

export type SearchScope = 'base' | 'one' | 'sub'

/** Asks for no attributes. */
const noAttributes = ['1.1']
/** A server that sends more in answer to one request is cut off, so that memory is bounded. */
const answerBytesMax = 4 * 1024 * 1024
/** The result code of a bind lies within so many bytes. */
const headBytes = 32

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

  /** Gives the reason if the server refuses this name and password. */
  async bind(bind: LdapBind): Promise<Denial | undefined> {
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
      const refused = refusalOf(error)
      if (refused === undefined) throw error
      return { refused }
    }
    if (!acceptsBind(Buffer.concat(this.answerHead)))
      throw new Error('the answer to a bind is malformed')
    this.bound = bind
    return undefined
  }

  isBoundAs({ dn, password }: LdapBind): boolean {
    return this.bound?.dn === dn && this.bound.password === password
  }

  /** The DNs of entries whose attribute has one of the values; undefined if `base` does not exist. */
  async find(
    base: string,
    scope: SearchScope,
    attribute: string,
    values: readonly string[],
  ): Promise<string[] | undefined> {
    const filters = values.map((value) => new EqualityFilter({ attribute, value }))
    const filter = (filters.length === 1 && filters[0]) || new OrFilter({ filters })
    try {
      const entries = await this.search(base, { scope, filter, attributes: noAttributes })
      return entries?.map(({ dn }) => dn)
    } catch (error) {
      if (values.length === 1 || !hasCode(error, limitCodes)) throw error
      // Servers give only some hundred entries for one search.
      const half = values.length >> 1
      const first = await this.find(base, scope, attribute, values.slice(0, half))
      const second = await this.find(base, scope, attribute, values.slice(half))
      return first && second && [...first, ...second]
    }
  }

  /** The DN of an entry as the server spells it; undefined if it does not exist. */
  async lookUp(dn: string): Promise<string | undefined> {
    return (await this.search(dn, { scope: 'base', attributes: noAttributes }))?.[0]?.dn
  }

  /** The values of an attribute; undefined if the entry does not exist. */
  async read(dn: string, attribute: string): Promise<string[] | undefined> {
    const [entry] = (await this.search(dn, { scope: 'base', attributes: [attribute] })) ?? []
    if (entry === undefined) return undefined
    // Active Directory gives at most 1500 values, and under another name. They must not count as none.
    if (Object.keys(entry).some((name) => name.includes(';range=')))
      throw new Error(`'${dn}' has too many values of ${attribute}, so ask with in_group instead`)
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
    return socket.on('data', (chunk: Buffer) => {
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
