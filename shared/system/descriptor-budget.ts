// Divides the file descriptors of a process, so that connections cannot take those that storage and replication need.
// The system always hands out the lowest free number. So the number of a new socket tells how many are in use, and
// the threads need no common counter.

import type { Log } from '../log.ts'
import { TokenBucket } from '../token-bucket.ts'
import type { ReadFile } from './resident-bytes.ts'

export interface DescriptorBudget {
  /** `ulimit -n`. It is infinite where the system does not tell, since only Linux does. */
  readonly limit: number
  /** Of the sockets from this number on, a thread keeps only `scarceStrangersMax` that have not logged in. */
  readonly scarceFrom: number
  readonly scarceStrangersMax: number
  /** Clients are refused from this number on. */
  readonly clientsMax: number
  /** Consumers of streams wait from this number on, since each may hold another file. */
  readonly readersMax: number
  /** HTTP gets some more, so that an operator can look into a full node and close connections. */
  readonly httpClientsMax: number
  /** How many streams may be open for writing. Each takes two descriptors. */
  readonly openStreamsMax: number
  /** So many of them may have scarce or reserved descriptors. */
  readonly scarceStreamsMax: number
  /** In a cluster: the HTTP clients that wait to be forwarded, and those that wait for a 503 instead. */
  readonly waitingForwardsMax: number
  readonly turnedAwayMax: number
  /** The forwarded HTTP clients that the gateway has not accepted yet. Each takes two descriptors of the leader. */
  readonly unacceptedForwardsMax: number
  /** The forwarded HTTP clients without a login. Each takes three descriptors of the leader. */
  readonly forwardedStrangersMax: number
  /** The files that each replica keeps open. */
  readonly replicaFilesMax: number
}

export function budgetFor(limit: number): DescriptorBudget {
  const reserve = Math.min(2048, Math.floor(limit / 4))
  const clientsMax = limit - reserve
  return {
    limit,
    scarceFrom: clientsMax - Math.floor(reserve / 2),
    scarceStrangersMax: Math.ceil(reserve / 16),
    clientsMax,
    readersMax: clientsMax + Math.floor(reserve / 4),
    httpClientsMax: clientsMax + Math.floor((reserve * 5) / 8),
    openStreamsMax: limit / 4,
    scarceStreamsMax: Math.ceil(reserve / 16),
    waitingForwardsMax: Math.min(4096, Math.ceil(limit / 8)),
    turnedAwayMax: Math.min(512, Math.ceil(limit / 64)),
    unacceptedForwardsMax: Math.min(2048, Math.ceil(limit / 16)),
    forwardedStrangersMax: Math.min(1024, Math.ceil(limit / 8)),
    replicaFilesMax: Math.min(256, limit / 16),
  }
}

/** An operator may raise the limit of a running process with `prlimit`. */
const rereadMs = 1000

let budget = budgetFor(Number.POSITIVE_INFINITY)
let readAt = Number.NEGATIVE_INFINITY

export function descriptorBudget(read: ReadFile): DescriptorBudget {
  const now = performance.now()
  if (now - readAt < rereadMs) return budget
  readAt = now
  try {
    const limit = /^Max open files\s+(\d+)/m.exec(read('/proc/self/limits', 'latin1'))?.[1]
    if (limit !== undefined) budget = budgetFor(Number(limit))
  } catch {
    // There is no such file, or no descriptor is left for it.
  }
  return budget
}

/** These functions of `node:fs`. */
interface FileSystem {
  readonly readFileSync: ReadFile
  openSync(path: string, flags: 'r'): number
  closeSync(fd: number): void
}

/** Opens a file for a consumer of a stream. Throws if only reserved descriptors are left. */
export function openForConsumer(fs: FileSystem, path: string): number {
  const fd = fs.openSync(path, 'r')
  if (fd < descriptorBudget(fs.readFileSync).readersMax) return fd
  fs.closeSync(fd)
  const text = `EMFILE: the node is too near its limit of open files to read ${path}`
  throw Object.assign(new Error(text), { code: 'EMFILE', syscall: 'open' })
}

const refusalLines = new TokenBucket(1, 10_000)

/** Whether a new client has to be refused, since it has got a reserved descriptor. That is logged now and then. */
export function refusesClient(
  { clientsMax, httpClientsMax, limit }: DescriptorBudget,
  fd: number,
  isHttp: boolean,
  log: Log,
): boolean {
  if (fd < (isHttp ? httpClientsMax : clientsMax)) return false
  if (refusalLines.take(performance.now())) {
    const text = 'new connections are refused, since the node is near its limit of open files'
    log.warn(text, { code: 'open_files_limit', limit })
  }
  return true
}
