// The pools that keep slow checks away from sockets and queues. One thread talks to directories, web
// services and identity providers, many requests at a time; others hash passwords, one at a time.
// A thread is started when it is first needed.

import { availableParallelism } from 'node:os'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Piscina } from 'piscina'
import type { Config } from '../../shared/config/schema.ts'
import type { Log } from '../../shared/log.ts'
import type { StoredPassword } from '../../shared/topology/passwords.ts'
import { threadShare } from '../host/thread-share.ts'
import type { Backend } from './backend.ts'
import type { BackendWarning, RemoteName } from './login-worker.ts'

/** If more checks than this wait, further ones fail at once, so that memory is bounded. */
const waitingMax = 10_000
const hashIdleMs = 60_000

export class LoginThreads {
  private readonly requests: Piscina
  private readonly hashes: Piscina
  private readonly waitMsMax: number

  constructor(config: Config, log: Log) {
    const worker = new URL(`./login-worker${extname(import.meta.url)}`, import.meta.url)
    const shared = {
      filename: fileURLToPath(worker),
      minThreads: 0,
      maxQueue: waitingMax,
      recordTiming: false,
    }
    this.waitMsMax = config.handshake_timeout
    this.requests = new Piscina({
      ...shared,
      workerData: { config, niceness: 0 },
      maxThreads: 1,
      concurrentTasksPerWorker: waitingMax,
      // It keeps connections and signing keys, and has to serve its sockets between tasks.
      idleTimeout: Number.POSITIVE_INFINITY,
      atomics: 'disabled',
    })
    this.hashes = new Piscina({
      ...shared,
      workerData: { config, niceness: 5 },
      maxThreads: threadShare(Math.min(4, Math.ceil(availableParallelism() / 2))),
      idleTimeout: hashIdleMs,
    })
    this.requests.on('message', ({ backend, text }: BackendWarning) =>
      log.warn(text, { code: 'login_backend_failed', backend }),
    )
    // A thread that crashes fails its tasks, which is logged, and the next task starts another.
    for (const pool of [this.requests, this.hashes]) pool.on('error', () => undefined)
  }

  backend(name: RemoteName): Backend {
    return {
      login: (request) => this.requests.run([name, request], { name: 'login' }),
      allows: (account, request) => this.requests.run([name, account, request], { name: 'allows' }),
    }
  }

  hashPassword(password: string, algorithm: string): Promise<string> {
    return this.hashes.run([password, algorithm], { name: 'hash' })
  }

  verifyPassword(password: string, stored: StoredPassword): Promise<boolean> {
    return this.hashes.run([password, stored, Date.now() + this.waitMsMax], { name: 'verify' })
  }

  close(): void {
    void this.requests.destroy()
    void this.hashes.destroy()
  }
}
