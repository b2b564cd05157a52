// A feed in NATS JetStream. Its two streams are on the servers of its group's holders, and JetStream answers an
// append when a majority has synced it (`sync_interval: always`, see nats-server.ts).

import { setTimeout as delay } from 'node:timers/promises'
import type { FeedBlock } from '../../store/format/feed-record.ts'
import { parseRecord } from '../../store/format/feed-record.ts'
import type { AppendAnswer, Feed, FeedNotice, FeedStream, StoredRecord } from '../rules/feed.ts'
import { CompressionConsent, Compressor, decompress } from './compression.ts'
import type { NatsLogin } from './nats-connection.ts'
import { NatsConnection } from './nats-connection.ts'
import type { NatsMessage } from './nats-reader.ts'
import { jsonOf, NatsRequests } from './nats-requests.ts'
import type { ServerState, StreamInfo } from './server-state.ts'
import { canTakeLead, serversOf, stateIn, worstState } from './server-state.ts'
import { createStream, streamInfo, streamNames } from './stream-placement.ts'

const slowStartMs = 15_000
const retryMs = 50
/** For about so long after a takeover has begun, nats-server may still route reads to the machine that has died. */
const deadRouteMs = 3000

export interface JetStreamParts {
  readonly login: NatsLogin
  readonly name: string
  /** Missing streams are created, on the servers of the members. */
  readonly mayCreate: boolean
  /** Called now and then while the server cannot be reached, or the streams cannot be created. */
  readonly onSlowStart: (reason: string) => void
  readonly salt: number
  /** The numbers of all members, and whether this one accepts compressed records. */
  readonly members: () => readonly number[]
  readonly acceptsCompression: boolean
  /** A leader is about to append a block. */
  readonly onOffer: (block: FeedBlock) => void
  readonly onNotice: (notice: FeedNotice) => void
}

/** A member says in each notice of a sync whether it accepts compressed records. */
type SentNotice = FeedNotice & { readonly acceptsCompression?: boolean }

interface StreamAnswer {
  readonly seq?: number
  readonly error?: { readonly description?: string }
  readonly message?: { readonly seq: number; readonly data: string }
}

class JetStream implements FeedStream {
  readonly name: string
  private readonly requests: NatsRequests
  private readonly salt: number
  private readonly consent: CompressionConsent
  private readonly compressor: Compressor = new Compressor()
  private fencedAt: number = Number.NEGATIVE_INFINITY

  constructor(requests: NatsRequests, name: string, salt: number, consent: CompressionConsent) {
    this.requests = requests
    this.name = name
    this.salt = salt
    this.consent = consent
  }

  /** Returns the reason if that did not work. */
  async createIfMissing(servers: readonly number[]): Promise<string | undefined> {
    if ((await this.info()).state !== undefined) return undefined
    return createStream(this.requests, this.name, servers)
  }

  info(): Promise<StreamInfo> {
    return streamInfo(this.requests, this.name)
  }

  /** How much the stream would hold without compression, as far as this process has appended to it. */
  uncompressedBytes({ state }: StreamInfo): number {
    return state === undefined ? 0 : state.bytes + this.compressor.savedFrom(state.first_seq)
  }

  async moveLeader(preferred: string): Promise<void> {
    const request = JSON.stringify({ placement: { preferred } })
    await this.requests.send(`$JS.API.STREAM.LEADER.STEPDOWN.${this.name}`, request)
  }

  async append(bytes: Uint8Array, expected: number | undefined): Promise<AppendAnswer> {
    const header = expected === undefined ? '' : `Nats-Expected-Last-Sequence: ${expected}`
    const sent = this.consent.isGiven ? this.compressor.compress(bytes) : bytes
    const answer = await this.requests.send(this.name, sent, { header })
    if (answer === undefined) return { outcome: 'unknown' }
    if (expected === undefined) this.fencedAt = performance.now()
    const { seq, error } = jsonOf<StreamAnswer>(answer)
    if (error === undefined && seq !== undefined) {
      this.compressor.onAppended(seq, bytes.length - sent.length)
      return { outcome: 'taken', sequence: seq }
    }
    const last = /wrong last sequence: (\d+)/.exec(error?.description ?? '')?.[1]
    return last === undefined ? { outcome: 'unknown' } : { outcome: 'refused', last: Number(last) }
  }

  /**
   * Asks any replica, and if it does not answer or has no such record yet, the leader. During a takeover only the
   * leader is asked, which has just answered the fence.
   */
  async read(sequence: number): Promise<StoredRecord | undefined> {
    const request = JSON.stringify({ seq: sequence, next_by_subj: this.name })
    const direct =
      performance.now() - this.fencedAt < deadRouteMs
        ? undefined
        : await this.requests.send(`$JS.API.DIRECT.GET.${this.name}`, request)
    const at = /^Nats-Sequence: *(\d+)/m.exec(direct?.header ?? '')?.[1]
    if (direct !== undefined && at) return this.stored(Number(at), direct.data)
    const answer = await this.requests.send(`$JS.API.STREAM.MSG.GET.${this.name}`, request)
    const message = answer && jsonOf<StreamAnswer>(answer).message
    if (message === undefined) return undefined
    return this.stored(message.seq, Buffer.from(message.data, 'base64'))
  }

  async purge(sequence: number): Promise<boolean> {
    const request = JSON.stringify({ seq: sequence })
    const answer = await this.requests.send(`$JS.API.STREAM.PURGE.${this.name}`, request)
    return answer !== undefined && jsonOf<{ success?: boolean }>(answer).success === true
  }

  private stored(sequence: number, bytes: Buffer): StoredRecord | undefined {
    const record = parseRecord(decompress(bytes), this.salt)
    return record === undefined ? undefined : { sequence, record }
  }
}

export class JetStreamFeed implements Feed {
  readonly streams: readonly JetStream[]
  private readonly connection: NatsConnection
  private readonly notices: string
  private readonly consent: CompressionConsent
  private readonly acceptsCompression: boolean

  /** Connects, and creates what is missing. Waits for servers as long as it takes. */
  static async open(parts: JetStreamParts): Promise<JetStreamFeed> {
    const feed = new JetStreamFeed(parts)
    await retry(parts, () => feed.connection.awaitOpen(slowStartMs))
    const create = (stream: JetStream) =>
      retry(parts, () => stream.createIfMissing(parts.members()))
    if (parts.mayCreate) await Promise.all(feed.streams.map(create))
    feed.subscribe(parts)
    return feed
  }

  private constructor({ login, name, salt, members, acceptsCompression }: JetStreamParts) {
    this.connection = new NatsConnection(login)
    this.consent = new CompressionConsent(members)
    this.acceptsCompression = acceptsCompression
    this.notices = `${name}-notices`
    const requests = new NatsRequests(this.connection)
    this.streams = streamNames(name).map(
      (each) => new JetStream(requests, each, salt, this.consent),
    )
  }

  private subscribe({ salt, onOffer, onNotice }: JetStreamParts): void {
    for (const stream of this.streams) {
      this.connection.subscribe(stream.name, ({ data }) => {
        const record = parseRecord(decompress(data), salt)
        if (record?.kind === 'block') onOffer(record)
      })
    }
    this.connection.subscribe(this.notices, (message) => {
      const notice = noticeOf(message)
      if (notice === undefined) return
      this.noteConsent(notice)
      onNotice(notice)
    })
  }

  private noteConsent(notice: SentNotice): void {
    if (notice.about === 'synced')
      this.consent.hear(notice.member, notice.acceptsCompression === true)
  }

  get isConnected(): boolean {
    return this.connection.openSince !== undefined
  }

  /**
   * Has the streams led by the first two of `servers`, one each. A call moves one leader at most, so that the
   * other stream takes appends meanwhile. Returns how many bytes of records the streams hold.
   */
  async placeLeaders(servers: readonly string[]): Promise<number> {
    const infos = await Promise.all(this.streams.map((stream) => stream.info()))
    const leaders = infos.map(({ cluster }) => cluster?.leader)
    // The server of a replica that comes or goes may not have the streams.
    const wanted = servers
      .filter((server) => infos.every((info) => serversOf(info).includes(server)))
      .slice(0, 2)
    const isMoving = infos.some(({ cluster }) => cluster?.desired !== undefined)
    const free = wanted.find((server) => !leaders.includes(server))
    const misplaced = leaders.findIndex(
      (leader, i) => !wanted.includes(leader ?? '') || leaders.indexOf(leader) < i,
    )
    const info = infos[misplaced]
    if (free && info && canTakeLead(info, free) && leaders.every(Boolean) && !isMoving) {
      await this.streams[misplaced]?.moveLeader(free)
    }
    return this.streams.reduce(
      (sum, stream, i) => sum + stream.uncompressedBytes(infos[i] ?? {}),
      0,
    )
  }

  /** How well a server takes part in the worse of the two streams. */
  async stateOf(server: string): Promise<ServerState> {
    const upMs = performance.now() - (this.connection.openSince ?? performance.now())
    const states = await Promise.all(
      this.streams.map(async (stream) => stateIn(await stream.info(), server, upMs)),
    )
    return worstState(states)
  }

  close(): void {
    this.connection.close()
  }

  tell(notice: FeedNotice): void {
    const { acceptsCompression } = this
    const sent = notice.about === 'synced' ? { ...notice, acceptsCompression } : notice
    this.noteConsent(sent)
    this.connection.publish(this.notices, JSON.stringify(sent))
  }
}

/** Undefined if the message is no notice. */
function noticeOf(message: NatsMessage): SentNotice | undefined {
  try {
    const notice = jsonOf<SentNotice>(message)
    const numbers = notice.about === 'synced' ? notice.seen : [notice.id.epoch, notice.id.number]
    return numbers.every(Number.isInteger) ? notice : undefined
  } catch {
    return undefined
  }
}

/** Repeats `attempt` for as long as it returns a reason why it has failed. */
async function retry(
  { onSlowStart }: JetStreamParts,
  attempt: () => Promise<string | undefined>,
): Promise<void> {
  let reportAt = performance.now() + slowStartMs
  for (let reason = await attempt(); reason !== undefined; reason = await attempt()) {
    if (performance.now() > reportAt) {
      reportAt += slowStartMs
      onSlowStart(reason)
    }
    await delay(retryMs)
  }
}
