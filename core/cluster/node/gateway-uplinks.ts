// Keeps a gateway connected with the leader of each group of shards, whichever node that is.

import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { BlockId } from '../../store/format/feed-record.ts'
import type { GroupJournal } from '../failover/group-journal.ts'
import type { SessionJournal } from '../failover/session-journal.ts'
import type { Succession } from '../failover/succession.ts'
import { countPassedBytes } from './buffer-garbage.ts'
import type { SocketLike } from './relay.ts'
import { heldBytesMax, queuedBytesMax, readWhile, writeAll } from './relay.ts'

/** A connection to the shards of a leader. */
export interface Uplink {
  readonly socket: SocketLike
  /** How many shards the cluster has. */
  readonly shards: number
  readonly succession: Succession
  /** Turns a path in the replica of the leader into that of the same file on this node. */
  readonly localPath: (path: string) => string
  /** The leader is this node. */
  readonly isLocal: boolean
  /** What the leader has sent is used only while this holds. */
  readonly hasLease: () => boolean
  /** False once the leader has begun to hand over. */
  readonly isServing: () => boolean
}

/** The groups of shards, as a gateway of this node needs them. */
export interface Leaders {
  /** Throws if the group has no leader for now. `name` is that of the gateway. */
  connect(group: number, name: string): Promise<Uplink>
  /** How much of the group's feed is in the replica of this node. Without one, the epoch is 0. */
  position(group: number): BlockId
  /** Whether nothing is to wait for the group any longer (see GroupAbsence). */
  isAbsent(group: number): boolean
}

export interface UplinkParts {
  readonly name: string
  /** It leads to the bridge of the gateway. */
  readonly socket: Socket
  readonly leaders: Leaders
  readonly groups: readonly number[]
  /** How many there are in the cluster. It is needed if all of `groups` can be absent. */
  readonly shards?: number
  /** Called when the first leader has said how many shards there are. */
  readonly createJournal: (shards: number) => SessionJournal
}

const lookMs = 50
/** TLS hands over at most so much at a time. */
const largeChunkBytes = 16 * 1024

export class GatewayUplinks {
  journal: SessionJournal | undefined
  private readonly parts: UplinkParts
  private readonly uplinks: Map<number, Uplink> = new Map()
  private readonly timer: NodeJS.Timeout = setInterval(() => this.look(), lookMs)
  private flushing: NodeJS.Immediate | undefined
  private stopping = false

  constructor(parts: UplinkParts) {
    const { socket } = parts
    this.parts = parts
    socket.pause().on('error', () => {})
    socket.on('drain', () => this.flush())
    socket.on('data', (chunk: Buffer) => {
      countPassedBytes(chunk.length)
      this.journal?.fromGateway.push(chunk)
      this.flushAfter(chunk)
    })
    for (const group of parts.groups) void this.stayConnected(group)
  }

  /** The gateway is asked to stop, so it gets no new leaders. */
  stop(): void {
    this.stopping = true
  }

  /** The gateway has ended. */
  close(): void {
    this.stop()
    clearInterval(this.timer)
    this.parts.socket.destroy()
    for (const { socket } of this.uplinks.values()) socket.destroySoon()
  }

  /** Sends what the journal has written, and reads from the gateway only while the leaders take more. */
  flush(): void {
    const { journal, uplinks, parts } = this
    if (journal === undefined) return
    const now = performance.now()
    for (const [number, group] of journal.groups) {
      const uplink = uplinks.get(number)
      group.setServing(uplink?.isServing() === true && uplink.socket.writable)
      group.isLocal = uplink?.isLocal === true
      const position = parts.leaders.position(number)
      if (position.epoch === 0) group.replica.bypass()
      else group.replica.onReplicaAt(position, now)
    }
    let [isAnyTaking, isAnyFull] = [false, false]
    for (const [number, group] of journal.groups) {
      const uplink = uplinks.get(number)
      const queued = this.flushGroup(group, uplink)
      // A leader that hands over may still wait for an answer of the gateway.
      isAnyTaking ||=
        group.isOpen || group.isAbsent || (uplink?.isServing() === false && uplink.socket.writable)
      isAnyFull ||= group.isOpen ? queued >= queuedBytesMax : group.heldBytes >= heldBytesMax
    }
    writeAll(parts.socket, journal.toGateway.take())
    if ((isAnyTaking && !isAnyFull) || (this.stopping && uplinks.size === 0)) parts.socket.resume()
    else parts.socket.pause()
  }

  private look(): void {
    const { groups, leaders, shards, createJournal } = this.parts
    for (const group of groups.filter((each) => leaders.isAbsent(each))) {
      if (shards !== undefined) this.journal ??= createJournal(shards)
      const uplink = this.uplinks.get(group)
      // The link to a leader that is frozen would still be open.
      if (uplink !== undefined) uplink.socket.destroy()
      else this.journal?.groups.get(group)?.beginAbsence()
    }
    this.flush()
  }

  /** More is likely to follow a large chunk at once, and one write for all of it wakes the receiver only once. */
  private flushAfter({ length }: Buffer): void {
    if (length < largeChunkBytes) return this.flush()
    this.flushing ??= setImmediate(() => {
      this.flushing = undefined
      this.flush()
    })
  }

  /** Returns how many bytes wait for the socket. */
  private flushGroup(group: GroupJournal, uplink: Uplink | undefined): number {
    writeAll(uplink?.socket, group.toLeader.take())
    // A leader that hands over waits for this, so that no message has to be sent twice.
    if (uplink?.isServing() === false && group.isSettled()) uplink.socket.end()
    return uplink?.socket.writableLength ?? 0
  }

  private async stayConnected(group: number): Promise<void> {
    const { leaders, name } = this.parts
    while (!this.stopping) {
      const uplink = await leaders.connect(group, name).catch(() => delay(lookMs))
      if (this.stopping) uplink?.socket.destroy()
      else if (uplink?.socket.readable === true) await this.use(group, uplink)
    }
  }

  private async use(group: number, uplink: Uplink): Promise<void> {
    const { socket } = uplink
    this.journal ??= this.parts.createJournal(uplink.shards)
    this.uplinks.set(group, uplink)
    const reader = (this.journal.groups.get(group) as GroupJournal).attach(
      uplink.localPath,
      uplink.succession,
    )
    // The windows of connections limit most of what the shards send, but not MQTT's messages of QoS 0.
    const mayRead = (): boolean =>
      uplink.hasLease() && this.parts.socket.writableLength < heldBytesMax
    readWhile(socket, mayRead, (chunk) => {
      reader.push(chunk)
      this.flushAfter(chunk)
    })
    socket.on('drain', () => this.flush()).once('end', () => socket.destroy())
    this.flush()
    await new Promise((resolve) => socket.once('close', resolve))
    socket.removeAllListeners('data')
    this.uplinks.delete(group)
    this.flush()
  }
}
