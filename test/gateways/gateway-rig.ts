// A session of any protocol between two scripted ends in one thread: a client that writes bytes, and
// shards (fake ones, on real rings) that answer requests and show what came.

import { Buffer } from 'node:buffer'
import type { Outbox, Peer, Session, SessionHost } from '../../gateways/host/protocol.ts'
import { blockBytes } from '../../gateways/host/protocol.ts'
import type { GatewayLink } from '../../shared/bus/gateway-link.ts'
import { GatewayPort } from '../../shared/bus/gateway-port.ts'
import { Record } from '../../shared/bus/wire.ts'
import type { ByteView } from '../../shared/bytes/view.ts'
import { viewOf } from '../../shared/bytes/view.ts'
import { createLog } from '../../shared/log.ts'
import type { Entry, Seen } from '../shared/bus/fake-shard.ts'
import { createGatewayStart, FakeShard } from '../shared/bus/fake-shard.ts'

/** A request as a shard got it. */
export interface Asked {
  readonly op: string
  readonly shard: number
  readonly [field: string]: unknown
}

/** Answers one request; undefined: no answer yet. */
export type Answer = (asked: Asked) => object | undefined

export interface RigOptions {
  readonly shards?: number
  readonly arenaBytes?: number
  readonly isBridged?: boolean
  readonly settings?: Readonly<Record<string, unknown>>
  readonly peer?: Partial<Peer>
}

/** What of a session the rig needs to let everything settle. */
export type Participant = Pick<Session, 'blocked' | 'resume' | 'onFlushed'>

class TestOutbox implements Outbox {
  bytes: Buffer = Buffer.alloc(0)
  at = 0
  readonly sent: (() => void)[] = []
  private readonly pieces: Uint8Array[] = []
  private start = 0

  get dataView(): ByteView {
    return viewOf(this.bytes)
  }

  reserve(size: number): void {
    if (size > blockBytes) throw new Error(`reserve(${size})`)
    if (this.bytes.length - this.at >= size) return
    this.cut()
    this.bytes = Buffer.alloc(Math.max(size, 4096))
    this.at = 0
    this.start = 0
  }

  view(bytes: Uint8Array, onSent: () => void): void {
    this.cut()
    this.pieces.push(bytes)
    this.sent.push(onSent)
  }

  touch(): void {}

  take(): Buffer {
    this.cut()
    return Buffer.concat(this.pieces.splice(0))
  }

  private cut(): void {
    if (this.at > this.start) this.pieces.push(this.bytes.subarray(this.start, this.at))
    this.start = this.at
  }
}

/** The shards' side, and a host. */
export class ShardsRig {
  readonly port: GatewayPort
  readonly shards: readonly FakeShard[]
  readonly host: SessionHost & { sentAt: number; receivedAt: number }
  readonly outbox: TestOutbox = new TestOutbox()
  /** Requests in the order in which shards saw them, without openChannel. */
  readonly asked: Asked[] = []
  /** Other records: their fields, and the message of a publish. */
  readonly records: (Seen & { readonly shard: number })[] = []
  readonly lines: string[] = []
  /** By op: what the shards answer; an op without an entry is answered with {}. */
  readonly answers: Map<string, Answer>
  now = 1000
  /** When the host was asked to call `resume`. */
  wakeAt: number = Number.POSITIVE_INFINITY
  ended = false
  destroyed = false
  protected participant: Participant | undefined
  private unanswered: { shard: number; request: number; asked: Asked }[] = []

  constructor(options: RigOptions = {}) {
    const start = createGatewayStart(options.shards ?? 1, options.arenaBytes)
    this.port = new GatewayPort({ ...start, isBridged: options.isBridged === true })
    this.shards = start.links.map((_, i) => new FakeShard(start, i))
    this.answers = new Map<string, Answer>([
      ['authenticate', (asked) => ({ user: asked['user'], tags: [] })],
      ['openConnection', () => ({ vhostId: 1 })],
      ['queueDeclare', (asked) => ({ queue: asked['queue'], messages: 0, consumers: 0 })],
      ['queueDelete', () => ({ messages: 0 })],
      ['queuePurge', () => ({ messages: 0 })],
      // Answered by a record, not by a reply.
      ['get', () => undefined],
    ])
    const ofThread = {
      port: this.port,
      log: createLog((level, msg) => this.lines.push(`${level} ${msg}`)),
      wall: () => 1_700_000_000_000,
      now: () => this.now,
    }
    this.host = {
      ...ofThread,
      gateway: {
        ...ofThread,
        settings: options.settings ?? {},
        stopped: new AbortController().signal,
        paceLogin: (step: () => void) => step(),
        flushSoon: () => undefined,
      },
      peer: {
        name: '127.0.0.1:1 -> 127.0.0.1:2',
        address: '127.0.0.1',
        port: 1,
        localAddress: '127.0.0.1',
        localPort: 2,
        loopback: true,
        tls: false,
        certificateUser: undefined,
        ...options.peer,
      },
      out: this.outbox,
      sentAt: 0,
      receivedAt: 0,
      deferReplay: (step) => step(false),
      onBlocked: () => {},
      wakeAt: (at) => {
        this.wakeAt = at
      },
      end: () => {
        this.ended = true
      },
      destroy: () => {
        this.destroyed = true
      },
    }
  }

  /** Turns until nothing moves: shards read and answer, the port drains, the session goes on. */
  settle(): void {
    for (let turn = 0; turn < 100; turn++) {
      this.collect()
      this.participant?.onFlushed()
      this.port.flush()
      if (!this.serve()) {
        this.collect()
        return
      }
      this.drain()
    }
  }

  /** Lets the gateway take in what shards wrote, without the shards reading. */
  drain(): void {
    for (const shard of this.shards) shard.flush()
    this.port.drain()
    if (this.participant?.blocked === true) this.participant.resume()
    this.goOn()
    this.collect()
  }

  /** A delivery from a shard to the consumer at `slot`. */
  deliver(slot: number, id: number, entry: Entry, flags = 0, shard = 0): void {
    this.shards[shard]?.writeEntry(Record.deliver, slot, id, flags, entry)
  }

  /** Fills the ring to a shard with records that mean nothing to it. */
  fill(shard = 0): void {
    const link: GatewayLink = this.port.link(shard)
    while (link.grant(9999, 0)) {
      // Until it is full.
    }
  }

  /** Takes all free slabs, as messages of others would; returns them. */
  fillArena(): number[] {
    const { arena } = this.port
    const taken: number[] = []
    for (let slab = arena.acquire(77, 0); slab >= 0; slab = arena.acquire(77, 0)) taken.push(slab)
    return taken
  }

  /** Answers a request that `answers` had no answer for at the time. */
  answer(op: string, reply: object): void {
    const { shard, request } = this.takeRequest(op)
    this.shards[shard]?.reply(request, reply)
    this.drain()
    this.settle()
  }

  /** An unanswered request. */
  takeRequest(op: string): { readonly shard: number; readonly request: number } {
    const at = this.unanswered.findIndex((each) => each.asked.op === op)
    const [found] = this.unanswered.splice(at, 1)
    if (at < 0 || found === undefined) throw new Error(`nobody asked ${op}`)
    return found
  }

  published(): Entry[] {
    return this.records.flatMap((each) => (each.entry === undefined ? [] : [each.entry]))
  }

  bodies(): string[] {
    return this.published().map(({ body }) => body.toString())
  }

  ofType(type: number): (readonly number[])[] {
    return this.records.filter((each) => each.type === type).map((each) => each.fields)
  }

  askedOf(op: string): Asked[] {
    return this.asked.filter((each) => each.op === op)
  }

  /** What the session has written since the last call. */
  protected onOutput(_bytes: Buffer): void {}

  /** The session may take more. */
  protected goOn(): void {}

  private collect(): void {
    const bytes = this.outbox.take()
    if (bytes.length > 0) this.host.sentAt = this.now
    for (const call of this.outbox.sent.splice(0)) call()
    this.onOutput(bytes)
  }

  private serve(): boolean {
    let any = false
    for (const [index, shard] of this.shards.entries()) {
      for (const seen of shard.read()) {
        any = true
        if (seen.type === Record.control) this.onControl(index, seen)
        else this.records.push({ ...seen, shard: index })
      }
    }
    return any
  }

  private onControl(shard: number, seen: Seen): void {
    const asked = { ...(seen.payload as { op: string }), shard }
    const request = seen.fields[0] as number
    if (asked.op !== 'openChannel') this.asked.push(asked)
    if (request === 0) return
    const answer = this.answers.get(asked.op)
    const reply = answer === undefined ? {} : answer(asked)
    if (reply === undefined) this.unanswered.push({ shard, request, asked })
    else this.shards[shard]?.reply(request, reply)
  }
}

/** A session between a client's bytes and the shards. */
export class GatewayRig extends ShardsRig {
  readonly session: Session
  private readonly held: Buffer[] = []

  constructor(create: (host: SessionHost) => Session, options: RigOptions = {}) {
    super(options)
    this.session = create(this.host)
    this.participant = this.session
  }

  /** Writes bytes as the host would, then lets everything settle. */
  write(bytes: Uint8Array | string): void {
    this.feed(bytes)
    this.settle()
  }

  /** Writes bytes; the shards do not look yet. */
  feed(bytes: Uint8Array | string): void {
    this.host.receivedAt = this.now
    this.held.push(Buffer.from(bytes as Uint8Array))
    this.goOn()
  }

  protected override goOn(): void {
    while (this.held.length > 0 && !this.session.blocked && !this.ended) {
      const chunk = this.held.shift() as Buffer
      this.session.onBytes(chunk)
      // The host reads into the same memory again at once.
      if (this.session.blocked) this.session.keep()
      chunk.fill(0x7e)
    }
  }
}
