// A feed in NATS JetStream. Its two streams are on the disks of all servers, and JetStream answers an
// append when a majority has synced it (`sync_interval: always`, see nats-server.ts).

import { setTimeout as delay } from 'node:timers/promises'
import type { Msg, NatsConnection } from '@nats-io/transport-node'
import { connect, headers } from '@nats-io/transport-node'
import { clusterSize } from '../../shared/cluster.ts'
import type { AppendAnswer, Feed, FeedNotice, FeedStream, StoredRecord } from '../cluster/feed.ts'
import type { FeedBlock } from '../store/format/feed-record.ts'
import { parseRecord } from '../store/format/feed-record.ts'
import type { ServerState, StreamInfo } from './server-state.ts'
import { canTakeLead, stateIn, worstState } from './server-state.ts'

/** Bounds of the timeout for a request. It grows while answers are slow, or a slow disk would commit nothing. */
const answerMs = 250
const answerMaxMs = 4000
const slowStartMs = 15_000
const adminMs = 1000
/** Milliseconds until a server that is away is tried again. */
const reconnectMs = 50

export interface JetStreamParts {
  /** `host:port` of servers; the nearest one is enough. */
  readonly servers: readonly string[]
  readonly user: string
  readonly password: string
  readonly name: string
  /** If it is given, missing streams are created with so many replicas. */
  readonly replicas: number | undefined
  /** Called now and then while the streams cannot be created. */
  readonly onSlowStart: (reason: string) => void
  readonly salt: number
  /** A leader is about to append a block. */
  readonly onOffer: (block: FeedBlock) => void
  readonly onNotice: (notice: FeedNotice) => void
}

interface StreamAnswer {
  readonly seq?: number
  readonly error?: { readonly description?: string }
  readonly message?: { readonly seq: number; readonly data: string }
}

/** Requests with answers of our own matching: the client's own takes ten times as long for each. */
class Requests {
  private readonly connection: NatsConnection
  private readonly inbox: string
  private readonly waiting: Map<string, (answer: Msg | undefined) => void>
  private count: number
  private timeoutMs: number = answerMs

  constructor(connection: NatsConnection, inbox: string) {
    this.connection = connection
    this.inbox = inbox
    this.waiting = new Map()
    this.count = 0
    connection.subscribe(`${inbox}.*`, {
      callback: (error, message) => {
        if (error !== null) return
        // The subject ends in the time of the request, so an answer that comes too late counts too.
        const { subject } = message
        const tookMs = performance.now() - Number(subject.slice(subject.lastIndexOf('-') + 1))
        if (!Number.isNaN(tookMs))
          this.timeoutMs = Math.min(
            answerMaxMs,
            Math.max(answerMs, 2 * tookMs, 0.9 * this.timeoutMs),
          )
        this.waiting.get(subject)?.(message)
      },
    })
  }

  /** Undefined if there is no answer in time, or nobody who could give one. */
  send(
    subject: string,
    body: Uint8Array | string,
    { expected, ms }: { expected?: number | undefined; ms?: number } = {},
  ): Promise<Msg | undefined> {
    this.count++
    const reply = `${this.inbox}.${this.count}-${ms === undefined ? Math.floor(performance.now()) : 'fixed'}`
    return new Promise((resolve) => {
      const end = (answer: Msg | undefined): void => {
        clearTimeout(timer)
        this.waiting.delete(reply)
        resolve(answer?.headers?.code === 503 ? undefined : answer)
      }
      // If this thread was held up, the answer may be in the socket, which is read before an immediate.
      const timer = setTimeout(
        () => setImmediate(end, undefined),
        Math.max(ms ?? 0, this.timeoutMs),
      )
      this.waiting.set(reply, end)
      try {
        if (expected === undefined) this.connection.publish(subject, body, { reply })
        else {
          const head = headers()
          head.set('Nats-Expected-Last-Sequence', String(expected))
          this.connection.publish(subject, body, { reply, headers: head })
        }
      } catch {
        // The connection is closed.
        end(undefined)
      }
    })
  }
}

class JetStream implements FeedStream {
  readonly name: string
  private readonly requests: Requests
  private readonly salt: number

  constructor(requests: Requests, name: string, salt: number) {
    this.requests = requests
    this.name = name
    this.salt = salt
  }

  /** Creates or updates the stream. Returns the reason if that did not work. */
  async configure(verb: 'CREATE' | 'UPDATE', replicas: number): Promise<string | undefined> {
    const config = {
      name: this.name,
      subjects: [this.name],
      storage: 'file',
      retention: 'limits',
      discard: 'new',
      num_replicas: replicas,
      allow_direct: true,
    }
    const subject = `$JS.API.STREAM.${verb}.${this.name}`
    const answer = await this.requests.send(subject, JSON.stringify(config), { ms: adminMs })
    if (answer === undefined) return 'the nats-servers have no leader'
    return answer.json<StreamAnswer>().error?.description
  }

  async info(): Promise<StreamInfo> {
    return (
      (await this.requests.send(`$JS.API.STREAM.INFO.${this.name}`, '', { ms: adminMs }))?.json() ??
      {}
    )
  }

  async moveLeader(preferred: string): Promise<void> {
    const request = JSON.stringify({ placement: { preferred } })
    await this.requests.send(`$JS.API.STREAM.LEADER.STEPDOWN.${this.name}`, request)
  }

  async append(bytes: Uint8Array, expected: number | undefined): Promise<AppendAnswer> {
    const answer = await this.requests.send(this.name, bytes, { expected })
    if (answer === undefined) return { outcome: 'unknown' }
    const { seq, error } = answer.json<StreamAnswer>()
    if (error === undefined && seq !== undefined) return { outcome: 'taken', sequence: seq }
    const last = /wrong last sequence: (\d+)/.exec(error?.description ?? '')?.[1]
    return last === undefined ? { outcome: 'unknown' } : { outcome: 'refused', last: Number(last) }
  }

  /** Asks any replica, and if it does not answer or has no such record yet, the leader. */
  async read(sequence: number): Promise<StoredRecord | undefined> {
    const request = JSON.stringify({ seq: sequence, next_by_subj: this.name })
    const direct = await this.requests.send(`$JS.API.DIRECT.GET.${this.name}`, request)
    const at = direct?.headers?.get('Nats-Sequence')
    if (direct !== undefined && at) return this.stored(Number(at), direct.data)
    const answer = await this.requests.send(`$JS.API.STREAM.MSG.GET.${this.name}`, request)
    const message = answer?.json<StreamAnswer>().message
    if (message === undefined) return undefined
    return this.stored(message.seq, Buffer.from(message.data, 'base64'))
  }

  purge(sequence: number): void {
    const request = JSON.stringify({ seq: sequence })
    void this.requests.send(`$JS.API.STREAM.PURGE.${this.name}`, request)
  }

  private stored(sequence: number, bytes: Uint8Array): StoredRecord | undefined {
    const record = parseRecord(bytes, this.salt)
    return record === undefined ? undefined : { sequence, record }
  }
}

export class JetStreamFeed implements Feed {
  readonly streams: readonly JetStream[]
  isConnected = true
  private connectedAt: number = performance.now()
  private readonly connection: NatsConnection
  private readonly notices: string

  /** Connects, and creates what is missing. Waits for servers as long as it takes. */
  static async open(parts: JetStreamParts): Promise<JetStreamFeed> {
    const { user, name, salt, onOffer, onNotice } = parts
    const connection = await connect({
      servers: [...parts.servers],
      user,
      pass: parts.password,
      // What this member says comes back to the others alone.
      noEcho: true,
      // The servers of the other nodes take clients on their own loopback only.
      ignoreClusterUpdates: true,
      maxReconnectAttempts: -1,
      reconnectTimeWait: reconnectMs,
      waitOnFirstConnect: true,
      pingInterval: 1000,
      maxPingOut: 10,
    })
    const requests = new Requests(connection, `_INBOX.${name}.${crypto.randomUUID()}`)
    const streams = ['a', 'b'].map((each) => new JetStream(requests, `${name}-${each}`, salt))
    await Promise.all(streams.map((stream) => createStream(stream, parts)))
    const notices = `${name}-notices`
    for (const each of ['a', 'b']) {
      connection.subscribe(`${name}-${each}`, {
        callback: (error, { data }) => {
          const record = error === null ? parseRecord(data, salt) : undefined
          if (record?.kind === 'block') onOffer(record)
        },
      })
    }
    connection.subscribe(notices, {
      callback: (error, message) => {
        if (error === null) onNotice(message.json<FeedNotice>())
      },
    })
    return new JetStreamFeed(connection, streams, notices)
  }

  private constructor(connection: NatsConnection, streams: readonly JetStream[], notices: string) {
    this.connection = connection
    this.streams = streams
    this.notices = notices
    void this.watchConnection()
  }

  /**
   * Has the streams led by the first two of `servers`, one each. A call moves one leader at most, so that the
   * other stream takes appends meanwhile. Returns how many bytes the streams hold.
   */
  async placeLeaders(servers: readonly string[]): Promise<number> {
    const infos = await Promise.all(this.streams.map((stream) => stream.info()))
    const leaders = infos.map(({ cluster }) => cluster?.leader)
    const wanted = servers.slice(0, 2)
    const free = wanted.find((server) => !leaders.includes(server))
    const misplaced = leaders.findIndex(
      (leader, i) => !wanted.includes(leader ?? '') || leaders.indexOf(leader) < i,
    )
    const info = infos[misplaced]
    if (free && info && canTakeLead(info, free) && leaders.every(Boolean)) {
      await this.streams[misplaced]?.moveLeader(free)
    }
    return infos.reduce((sum, { state }) => sum + (state?.bytes ?? 0), 0)
  }

  /**
   * Takes a step towards one replica on each of `servers`, after all others were removed from JetStream.
   * Returns what is missing, if anything.
   */
  async resize(servers: readonly string[]): Promise<string | undefined> {
    // With two servers, the third replica is left open, and JetStream gives it to the next one that comes.
    const replicas = Math.max(clusterSize.min, servers.length)
    for (const stream of this.streams) {
      const { config, cluster } = await stream.info()
      if (config === undefined || !cluster?.leader) return 'a stream has no leader'
      const names = [cluster.leader, ...(cluster.replicas ?? []).map(({ name }) => name)]
      const state = `a stream is on ${names.join(', ')}`
      // JetStream would choose by itself which replica goes.
      if (names.length > servers.length) return state
      if (config.num_replicas !== replicas)
        return (await stream.configure('UPDATE', replicas)) ?? state
      if (names.length < servers.length) return state
    }
    return undefined
  }

  /** How well a server takes part in the worse of the two streams. */
  async stateOf(server: string): Promise<ServerState> {
    const upMs = performance.now() - this.connectedAt
    const states = await Promise.all(
      this.streams.map(async (stream) => stateIn(await stream.info(), server, upMs)),
    )
    return worstState(states)
  }

  private async watchConnection(): Promise<void> {
    for await (const { type } of this.connection.status()) {
      if (type === 'disconnect' || type === 'reconnect') this.isConnected = type === 'reconnect'
      if (type === 'reconnect') this.connectedAt = performance.now()
    }
    this.isConnected = false
  }

  tell(notice: FeedNotice): void {
    if (!this.connection.isClosed()) {
      this.connection.publish(this.notices, JSON.stringify(notice))
    }
  }
}

async function createStream(
  stream: JetStream,
  { replicas, onSlowStart }: JetStreamParts,
): Promise<void> {
  if (replicas === undefined) return
  let reportAt = performance.now() + slowStartMs
  while ((await stream.info()).state === undefined) {
    const reason = await stream.configure('CREATE', replicas)
    if (reason === undefined) return
    if (performance.now() > reportAt) {
      reportAt += slowStartMs
      onSlowStart(reason)
    }
    await delay(100)
  }
}
