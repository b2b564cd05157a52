// Lets the command line in without a password on the broker's machine. It proves that it may read a file in the
// data directory, which only the broker's own user (and root) can. The file is written when somebody first asks
// where it is, and has a new token after each start.

import { randomBytes, timingSafeEqual } from 'node:crypto'
import { rename, rm, writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { remoteAddressOf } from '../../shared/addresses.ts'
import type { Config } from '../../shared/config/schema.ts'
import { tokenProof } from '../../shared/local-token.ts'
import { nodeUser } from '../../shared/topology/permissions.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import { isLoopback } from '../host/peer-address.ts'
import type { ApiUser } from './access.ts'
import { askedMember } from './cluster.ts'

/** Who has the token may do everything, whatever has become of the users. */
const localOperator: ApiUser = { name: nodeUser, tags: ['administrator'] }

/** Headers of proxies: behind one, every client seems to be on this machine. */
const proxyHeaders = ['forwarded', 'via', 'x-forwarded-for', 'x-real-ip']

export class LocalToken {
  private readonly host: HttpHost
  private readonly token: string
  private written: Promise<string> | undefined

  constructor(host: HttpHost) {
    this.host = host
    this.token = randomBytes(32).toString('base64url')
    this.written = undefined
  }

  /** The path of the file. In a cluster, each node writes its own. */
  file(request: IncomingMessage): Promise<string> {
    const ofNode = askedMember(this.host, request)?.process?.localToken
    if (ofNode !== undefined) return Promise.resolve(ofNode.file)
    this.written ??= this.write().catch((error: unknown) => {
      this.written = undefined
      throw error
    })
    return this.written
  }

  /** Shows that this broker has the token, and at which address it was asked. */
  proof(request: IncomingMessage, challenge: string): string {
    const { localAddress, localPort } = request.socket
    return tokenProof(this.tokenFor(request), challenge, localAddress, localPort)
  }

  /** The operator, if the request has the token; undefined if it has another kind of login. */
  operatorOf(request: IncomingMessage): ApiUser | undefined {
    const [, given] = /^LocalToken ([\w-]+)$/.exec(request.headers.authorization ?? '') ?? []
    if (given === undefined || !isFromHere(request)) return undefined
    const [one, other] = [Buffer.from(given), Buffer.from(this.tokenFor(request))]
    return one.length === other.length && timingSafeEqual(one, other) ? localOperator : undefined
  }

  private tokenFor(request: IncomingMessage): string {
    return askedMember(this.host, request)?.process?.localToken.token ?? this.token
  }

  private async write(): Promise<string> {
    const folder = (this.host.settings as Config).data_dir
    const file = join(folder, 'local-token')
    const fresh = `${file}.new`
    await rm(fresh, { force: true })
    const text = `${JSON.stringify({ token: this.token })}\n`
    await writeFile(fresh, text, { flag: 'wx', mode: 0o600 })
    await rename(fresh, file)
    return file
  }
}

/** Whether a request comes from this machine, and not through a proxy. */
export function isFromHere({ headers, socket }: IncomingMessage): boolean {
  return (
    isLoopback(remoteAddressOf(socket)) && proxyHeaders.every((name) => headers[name] === undefined)
  )
}
