// The connections to the directory: a bounded number, kept for the next login, with a timeout and
// failover. A bind holds for a whole connection, so each serves one piece of work at a time.

import { isIPv6 } from 'node:net'
import type { Config } from '../../../shared/config/schema.ts'
import type { LdapBind, Warn } from '../backend.ts'
import type { CurrentTls } from '../client-tls.ts'
import { clientTls } from '../client-tls.ts'
import type { DirectoryServer } from './directory-connection.ts'
import { DirectoryConnection } from './directory-connection.ts'
import { hasCode, needsTlsCodes } from './result-codes.ts'

type Work<T> = (connection: DirectoryConnection) => Promise<T>

export class DirectoryPool {
  private readonly timeoutMs: number
  private readonly idleMs: number
  /** The one that has answered last comes first. */
  private servers: readonly DirectoryServer[]
  /** Connections to that server, each with the timer that closes it. */
  private readonly idle: {
    readonly connection: DirectoryConnection
    readonly timer: NodeJS.Timeout
  }[] = []
  private readonly waiting: Set<() => void> = new Set()
  private freeCount: number

  constructor(config: Config, warn: Warn) {
    this.timeoutMs = config['auth_ldap.timeout']
    this.idleMs = config['auth_ldap.idle_timeout']
    this.freeCount = config['auth_ldap.connection_pool_size']
    const tls = clientTls(config, 'auth_ldap.ssl_options', warn)
    this.servers = config['auth_ldap.servers'].map((written) => serverOf(written, config, tls))
  }

  /** Does `work` with the first server that answers. The error names each that has not. */
  async use<T>(work: Work<T>): Promise<T> {
    await this.acquire()
    try {
      const failures: string[] = []
      for (const server of this.servers) {
        try {
          return await this.useServer(server, work)
        } catch (error) {
          failures.push(describeFailure(server, error))
        }
      }
      throw new Error(failures.join('; '))
    } finally {
      this.release()
    }
  }

  /** As `use`, on a connection that is bound in this name. */
  async useAs<T>(bind: LdapBind, work: Work<T>): Promise<T> {
    // A refused bind is not tried again, here or on another server: that could lock the account.
    const done = await this.use(async (connection) => {
      const denial = connection.isBoundAs(bind) ? undefined : await connection.bind(bind)
      return denial ?? { result: await work(connection) }
    })
    if ('refused' in done) throw new Error(`the bind as '${bind.dn}' fails, since ${done.refused}`)
    return done.result
  }

  private async useServer<T>(server: DirectoryServer, work: Work<T>): Promise<T> {
    const deadline = performance.now() + this.timeoutMs
    const kept = server === this.servers[0] ? this.idle.pop() : undefined
    if (kept !== undefined) {
      clearTimeout(kept.timer)
      try {
        // A firewall may have dropped it silently, so half of the time is saved for a new one.
        return await this.attempt(server, kept.connection, work, this.timeoutMs / 2)
      } catch {
        this.closeIdle()
      }
    }
    return this.attempt(server, new DirectoryConnection(server), work, deadline - performance.now())
  }

  private async attempt<T>(
    server: DirectoryServer,
    connection: DirectoryConnection,
    work: Work<T>,
    ms: number,
  ): Promise<T> {
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(
        () => reject(new Error(`no answer within ${this.timeoutMs} ms`)),
        Math.max(1, ms),
      )
    })
    try {
      const result = await Promise.race([work(connection), timeout])
      this.keep(server, connection)
      return result
    } catch (error) {
      connection.close()
      throw error
    } finally {
      clearTimeout(timer)
    }
  }

  private keep(server: DirectoryServer, connection: DirectoryConnection): void {
    if (server !== this.servers[0]) {
      this.closeIdle()
      this.servers = [server, ...this.servers.filter((other) => other !== server)]
    }
    // The connection that has been idle for the longest time is the first.
    const timer = setTimeout(() => this.idle.shift()?.connection.close(), this.idleMs).unref()
    this.idle.push({ connection, timer })
  }

  private closeIdle(): void {
    for (const { connection, timer } of this.idle.splice(0)) {
      clearTimeout(timer)
      connection.close()
    }
  }

  private async acquire(): Promise<void> {
    if (this.freeCount > 0) {
      this.freeCount--
      return
    }
    await new Promise<void>((resolve, reject) => {
      const proceed = (): void => {
        this.waiting.delete(proceed)
        clearTimeout(timer)
        resolve()
      }
      const timer = setTimeout(() => {
        this.waiting.delete(proceed)
        reject(new Error(`all connections to the directory were busy for ${this.timeoutMs} ms`))
      }, this.timeoutMs)
      this.waiting.add(proceed)
    })
  }

  private release(): void {
    const [next] = this.waiting
    if (next === undefined) this.freeCount++
    else next()
  }
}

function describeFailure({ host, port, security }: DirectoryServer, error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  const failure = `${host}:${port}: ${message || code}`
  if (security === 'none' && hasCode(error, needsTlsCodes))
    return `${failure} (the server demands TLS, so set auth_ldap.use_starttls or use_ssl)`
  if (security === 'tls' && port === 389)
    return `${failure} (auth_ldap.use_ssl usually needs auth_ldap.port = 636)`
  return failure
}

function serverOf(written: string, config: Config, tls: CurrentTls): DirectoryServer {
  const { hostname, port } = new URL(`ldap://${isIPv6(written) ? `[${written}]` : written}`)
  const upgraded = config['auth_ldap.use_starttls'] ? 'starttls' : 'none'
  return {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: port === '' ? config['auth_ldap.port'] : Number(port),
    security: config['auth_ldap.use_ssl'] ? 'tls' : upgraded,
    tls,
  }
}
