// The memory alarm stops publishers, but clients can also fill the memory with channels, consumers, links, open STOMP
// transactions and resumed MQTT sessions. When memory is about to run out, the connections of each user may therefore
// add only so much more, and one that goes beyond that is closed. Each connection may open a few in any case, since
// consumers free the memory.

import type { GatewayPort } from '../../shared/bus/gateway-port.ts'
import { NodeWord } from '../../shared/bus/link.ts'
import type { Refusal } from '../../shared/errors.ts'
import { connectionRefusal } from '../../shared/errors.ts'
import { threadShare } from '../host/thread-share.ts'
import type { BusHost } from './bus-host.ts'

/** What this file needs of a BusConnection. */
interface Connection {
  readonly closed: boolean
  readonly host: BusHost
  readonly port: GatewayPort
  readonly user: string
  closeAfterFrame(error: Refusal): void
}

/** What a channel, consumer or link counts for. It takes less on one thread, but each shard knows of a channel. */
export const objectBytes = 4096
const freeBytes = 8 * objectBytes
/** The allowance of a user, as a share of the most that the heap of the gateway may have. */
const userShare = 1 / 32
/** No alarm watches a gateway's process in a cluster, and V8 can give up at 80 % of a heap, so that is looked at too. */
const fullHeapShare = 2 / 3
const bytesPerHeapLook = 1024 * 1024
/** A closed connection keeps its memory while it waits for the client's answer, which may take so long. */
const refundMs = 30_000

const usedUp = connectionRefusal(
  'limit',
  'RESOURCE_ERROR',
  'the broker is about to run out of memory, so this user may not add so many channels, consumers, links, sessions or frames of transactions',
)

const allowances: WeakMap<GatewayPort, ConnectionAllowance> = new WeakMap()

/**
 * Counts something that the client makes the broker keep. If that is too much, nothing more of the client is read, its
 * connection is closed soon, and the result is false.
 */
export function chargeMemory(connection: Connection, bytes: number): boolean {
  const { closed, host, port } = connection
  // Shovels and HTTP requests have no socket, and open only a few things.
  if (closed || host.peer === undefined) return true
  const allowance = allowances.get(port) ?? new ConnectionAllowance(port.nodeWords)
  allowances.set(port, allowance)
  const isAllowed = allowance.take(connection, bytes)
  if (!isAllowed) connection.closeAfterFrame(usedUp)
  return isAllowed
}

export function refundMemory(connection: Connection): void {
  allowances.get(connection.port)?.onClosed(connection)
}

class ConnectionAllowance {
  private readonly nodeWords: Int32Array
  /** What open connections have added since memory became short. */
  private readonly byConnection: Map<Connection, number> = new Map()
  /** The sums of those amounts, without the free part of each. */
  private readonly byUser: Map<string, number> = new Map()
  private readonly refunds: {
    readonly user: string
    readonly bytes: number
    readonly dueAt: number
  }[] = []
  private bytesSinceHeapLook = 0
  private heapBytesMax = 0
  private isHeapFull = false

  constructor(nodeWords: Int32Array) {
    this.nodeWords = nodeWords
  }

  /** Returns false if the connection has to be closed. */
  take(connection: Connection, bytes: number): boolean {
    if (!this.isMemoryShort(bytes)) {
      if (this.byConnection.size + this.byUser.size > 0) this.forgetAll()
      return true
    }
    const before = this.byConnection.get(connection) ?? 0
    this.byConnection.set(connection, before + bytes)
    const added = Math.min(bytes, before + bytes - freeBytes)
    if (added <= 0) return true
    this.payRefunds(connection.host.now())
    return this.addToUser(connection.user, added) <= threadShare(this.heapBytesMax * userShare)
  }

  onClosed(connection: Connection): void {
    const { host, user } = connection
    const bytes = (this.byConnection.get(connection) ?? 0) - freeBytes
    this.byConnection.delete(connection)
    if (bytes > 0) this.refunds.push({ user, bytes, dueAt: host.now() + refundMs })
  }

  private payRefunds(now: number): void {
    const { refunds } = this
    for (let next = refunds[0]; next !== undefined && next.dueAt <= now; next = refunds[0]) {
      refunds.shift()
      this.addToUser(next.user, -next.bytes)
    }
  }

  private addToUser(user: string, bytes: number): number {
    const sum = (this.byUser.get(user) ?? 0) + bytes
    if (sum > 0) this.byUser.set(user, sum)
    else this.byUser.delete(user)
    return sum
  }

  private forgetAll(): void {
    this.byConnection.clear()
    this.byUser.clear()
    this.refunds.length = 0
  }

  private isMemoryShort(bytes: number): boolean {
    const isCritical = Atomics.load(this.nodeWords, NodeWord.criticalMemory) !== 0
    this.bytesSinceHeapLook += bytes
    if (isCritical || this.isHeapFull || this.bytesSinceHeapLook > bytesPerHeapLook) {
      const heap = process.getBuiltinModule('node:v8').getHeapStatistics()
      this.bytesSinceHeapLook = 0
      this.heapBytesMax = heap.heap_size_limit
      // Filters and the frames of transactions are kept in buffers, which are outside of the heap.
      const usedBytes = heap.used_heap_size + heap.external_memory
      this.isHeapFull = usedBytes > heap.heap_size_limit * fullHeapShare
    }
    return isCritical || this.isHeapFull
  }
}
