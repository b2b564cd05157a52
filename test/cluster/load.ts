// Clients on every node that publish, consume and declare while faults happen, and connect again when they have
// to. Afterwards all queues are read, and compared with the ledger of what was confirmed.

import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import type { Channel, ConfirmChannel } from 'amqplib'
import { bodyOf, Ledger } from '../crash/ledger.ts'
import { pause } from '../support/wait.ts'
import type { TestCluster, TestNode } from './cluster.ts'
import type { Operation } from './linearizability.ts'
import { isLinearizable } from './linearizability.ts'
import {
  connectAmqp,
  idOf,
  publishers,
  routingKey,
  transientKey,
  transientPublishers,
} from './publishers.ts'
import { subscribers } from './subscribers.ts'

/** Each persistent message goes to all of these, and each transient one to the classic ones. */
const queueTypes = {
  kept: 'quorum',
  work: 'quorum',
  classic: 'classic',
  chores: 'classic',
  log: 'stream',
} as const
const queues = Object.keys(queueTypes)
const classicQueues = ['classic', 'chores']
/** Only these are consumed while faults happen. */
const consumedQueues = ['work', 'chores']
/** Each node has one publisher of each kind. */
const publisherKinds = [
  ...Object.entries(publishers).map(([kind, open]) => ({
    kind,
    open,
    targets: kind === 'stream' ? ['log'] : queues,
  })),
  ...Object.entries(transientPublishers).map(([protocol, open]) => ({
    kind: `${protocol}-transient`,
    open,
    targets: classicQueues,
  })),
]
/** The stream must not fill the disks in a long run, and a node that was away should find segments that it can keep. */
const queueLimits = {
  quorum: { 'x-delivery-limit': 1000 },
  classic: {},
  stream: { 'x-stream-max-segment-size-bytes': 4_000_000, 'x-max-length-bytes': 200_000_000 },
}
/** The search for an order takes long if a history is much longer. */
const operationsPerExchange = 30
const unconfirmedMax = 20

export class Load {
  readonly ledger: Ledger = new Ledger()
  confirmed = 0
  /** Of those. */
  transient = 0
  /** Messages that were in a queue twice, because a node sent them again to a new leader. */
  duplicates = 0
  /** The way to the nodes, if they take no clients directly. */
  proxy: TestNode | undefined
  private readonly cluster: TestCluster
  private readonly pauseMs: number
  /** For each client, when it began the last thing that the broker has answered. */
  private readonly progress: Map<string, number> = new Map()
  private readonly lives: Set<AbortController> = new Set()
  private readonly entrances: Set<TestNode> = new Set()
  private clients: Promise<void>[] = []
  private isRunning = false
  private names = 0
  private streamOffset = 0
  private readonly declared: Set<string> = new Set()
  private readonly deleted: Set<string> = new Set()
  /** For each exchange that the clients of all nodes contend for, what they have asked and were told. */
  private readonly histories: Operation[][] = [[]]
  /** Each delivery from the queue `retried`, as its body and its delivery count. */
  private readonly attempts: Set<string> = new Set()
  /**
   * What the ledger would say wrongly. If the first copy of a message is acknowledged, a second one that a
   * takeover has made is left behind later messages. The queues without consumers show the true order.
   */
  private readonly excused: Set<string> = new Set()
  /**
   * The unconfirmed messages of AMQP 1.0. If one was refused on full disks, its link can still take later ones, while
   * the other protocols close their channel at once.
   */
  private readonly perhapsRefused: Set<string> = new Set()

  constructor(cluster: TestCluster, pauseMs: number) {
    this.cluster = cluster
    this.pauseMs = pauseMs
  }

  async start(entrances: readonly TestNode[] = this.cluster.nodes): Promise<void> {
    await this.withChannel(async (channel) => {
      for (const [queue, type] of Object.entries(queueTypes)) {
        await channel.assertQueue(queue, {
          arguments: { 'x-queue-type': type, ...queueLimits[type] },
        })
        await channel.bindQueue(queue, 'amq.topic', routingKey)
        if (type === 'classic') await channel.bindQueue(queue, 'amq.topic', transientKey)
      }
      const retried = { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 100 } }
      const { messageCount } = await channel.assertQueue('retried', retried)
      for (let i = messageCount; i < 500; i++)
        channel.sendToQueue('retried', Buffer.from(`${this.names++}`))
      await channel.waitForConfirms()
    })
    this.isRunning = true
    this.clients = []
    this.entrances.clear()
    for (const node of entrances) this.enter(node)
    await this.flows(entrances)
  }

  /** Adds clients on this node. */
  enter(node: TestNode): void {
    this.entrances.add(node)
    this.clients.push(
      ...publisherKinds.map((each) => this.keep((life) => this.publish(node, each, life))),
      ...consumedQueues.map((queue) => this.keep((life) => this.consume(node, queue, life))),
      this.keep((life) => this.declare(node, life)),
      this.keep((life) => this.contend(node, life)),
      this.keep((life) => this.retry(node, life)),
      ...Object.entries(subscribers).map(([kind, subscribe]) =>
        this.keep((life) =>
          subscribe(
            node,
            life,
            (problem) => this.ledger.problems.push(`${kind} on ${node.name}: ${problem}`),
            () => this.progress.set(`${kind} on ${node.name}`, performance.now()),
          ),
        ),
      ),
    )
  }

  /** Waits until all clients of these nodes have got something done that they began after this call. */
  async flows(nodes: readonly TestNode[]): Promise<void> {
    const since = performance.now()
    const kinds = [
      ...publisherKinds.map(({ kind }) => kind),
      ...consumedQueues.map((queue) => `consumer of ${queue}`),
      'declarer',
      'stream reader',
    ]
    const entrances = nodes.filter((node) => this.entrances.has(node))
    if (entrances.length === 0) throw new Error('none of these nodes has clients')
    for (const { name } of entrances) {
      for (const kind of kinds) {
        const client = `${kind} on ${name}`
        await this.cluster.until(
          `${client} goes on`,
          () => (this.progress.get(client) ?? 0) > since,
        )
      }
    }
  }

  /** Whether a message that was sent to `node` after `since` was confirmed. */
  hasConfirmed({ name }: TestNode, since: number): boolean {
    return publisherKinds.some(({ kind }) => (this.progress.get(`${kind} on ${name}`) ?? 0) > since)
  }

  async stop(): Promise<void> {
    this.isRunning = false
    for (const life of this.lives) life.abort()
    await Promise.all(this.clients)
  }

  /** Stops the clients, reads and empties all queues, and returns what is wrong. */
  async check(): Promise<readonly string[]> {
    await this.stop()
    const [leader] = await this.cluster.healthy()
    const namesAt = (path: string): Promise<string[] | undefined> =>
      leader
        .api(path)
        .then(async (answer) =>
          ((await answer.json()) as { name: string }[]).map(({ name }) => name),
        )
        .catch(() => undefined)
    await this.cluster.until(
      'all clients are gone',
      async () => (await namesAt('/connections'))?.length === 0,
    )
    await this.cluster.until('no exclusive queue is left', async () =>
      (await namesAt('/queues'))?.every(
        (name) => !/^(amq.gen|mqtt-subscription-mqttjs)/.test(name),
      ),
    )
    for (const queue of queues) await this.checkQueue(queue)
    const exchanges = new Set(
      await this.cluster.until('a list of exchanges', () => namesAt('/exchanges')),
    )
    return [
      ...this.ledger.problems.filter((problem) => !this.isExcused(problem)),
      ...this.histories
        .filter((history) => !isLinearizable(history))
        .map((history) => `not linearizable: ${JSON.stringify(history)}`),
      ...[...this.declared]
        .filter((name) => !exchanges.has(name))
        .map((name) => `${name} was declared and is lost`),
      ...[...this.deleted]
        .filter((name) => exchanges.has(name))
        .map((name) => `${name} was deleted and came back`),
    ]
  }

  private isExcused(problem: string): boolean {
    const [, leftOut = ''] = /(\S+) was left out$/.exec(problem) ?? []
    if (!this.perhapsRefused.has(leftOut)) return this.excused.has(problem)
    return this.cluster.nodes.some(({ output }) => output.includes('publishes are refused'))
  }

  private async checkQueue(queue: string): Promise<void> {
    const bodies = await this.withChannel((channel) => this.readAll(channel, queue))
    const first = new Map(bodies.map((body) => [idOf(body), { body }]))
    if (queue === 'kept') this.duplicates += bodies.length - first.size
    this.ledger.check(queue, [...first.values()])
    if (queue !== 'log') {
      await this.withChannel(async (channel) => {
        await channel.purgeQueue(queue)
        // What is logged before a confirmed message is as safe as that message.
        await this.mark(channel, queue)
      })
    }
    for (const id of first.keys()) {
      this.ledger.acked(queue, id)
      this.ledger.settled(queue, id)
    }
  }

  /** Reads up to a mark without acknowledging, so that it can be repeated. */
  private async readAll(channel: ConfirmChannel, queue: string): Promise<Buffer[]> {
    const mark = await this.mark(channel, queue)
    const bodies: Buffer[] = []
    const options = queue === 'log' ? { arguments: { 'x-stream-offset': this.streamOffset } } : {}
    await channel.prefetch(65_535)
    const offset = await new Promise<number>((resolve, reject) => {
      channel
        .consume(
          queue,
          (message) => {
            const id = idOf(message?.content ?? Buffer.alloc(0))
            if (id === mark) resolve(message?.properties.headers?.['x-stream-offset'])
            else if (message !== null && !id.startsWith('mark')) bodies.push(message.content)
          },
          options,
        )
        .catch(reject)
    })
    await channel.close()
    if (queue === 'log') this.streamOffset = offset
    return bodies
  }

  private async mark(channel: ConfirmChannel, queue: string): Promise<string> {
    const mark = `mark:${this.names++}`
    channel.sendToQueue(queue, Buffer.from(mark), { persistent: true })
    await channel.waitForConfirms()
    return mark
  }

  /** Tries until it works. */
  private async withChannel<T>(work: (channel: ConfirmChannel) => Promise<T>): Promise<T> {
    const [result] = await this.cluster.until('a channel does its work', () =>
      this.attempt(async (life) => {
        const connection = await connectAmqp(
          (this.proxy ?? (this.cluster.nodes[1] as TestNode)).url,
          life,
        )
        const channel = await connection.createConfirmChannel()
        return [await work(channel)] as const
      }),
    )
    return result
  }

  private async keep(client: (life: AbortController) => Promise<unknown>): Promise<void> {
    while (this.isRunning) {
      await this.attempt(client)
      await pause(200)
    }
  }

  /** Undefined if the client fails, or its connection ends. */
  private async attempt<T>(client: (life: AbortController) => Promise<T>): Promise<T | undefined> {
    const life = new AbortController()
    this.lives.add(life)
    const ended = once(life.signal, 'abort').then(() => undefined)
    const result = await Promise.race([ended, client(life).catch(() => undefined)])
    life.abort()
    this.lives.delete(life)
    return result
  }

  private async publish(
    node: TestNode,
    { kind, open, targets }: (typeof publisherKinds)[number],
    life: AbortController,
  ): Promise<void> {
    const send = await open(node, life)
    const name = `${kind}-${this.names++}`
    let unconfirmed = 0
    for (let place = 0; !life.signal.aborted; await pause(this.pauseMs)) {
      if (unconfirmed >= unconfirmedMax) continue
      const sentAt = performance.now()
      const id = `${name}:${place}`
      unconfirmed++
      if (kind === 'amqp10') this.perhapsRefused.add(id)
      for (const queue of targets) this.ledger.sent(queue, id)
      // Some are larger than a block of the feed.
      send(bodyOf(name, place++, Math.random() < 0.01 ? 400_000 : 500), () => {
        unconfirmed--
        this.perhapsRefused.delete(id)
        this.confirmed++
        if (targets === classicQueues) this.transient++
        this.progress.set(`${kind} on ${node.name}`, sentAt)
        for (const queue of targets) this.ledger.confirmed(queue, id)
      })
    }
  }

  /** Acknowledges most messages late, so that some acknowledgements cross a takeover, and keeps the others. */
  private async consume(node: TestNode, queue: string, life: AbortController): Promise<void> {
    const channel = await (await connectAmqp(node.url, life)).createChannel()
    channel.on('close', () => life.abort())
    await channel.prefetch(65_535)
    await channel.consume(queue, async (message) => {
      this.progress.set(`consumer of ${queue} on ${node.name}`, performance.now())
      // The same messages are kept each time, so an acknowledgement that hits a wrong one shows as a loss.
      if (message === null || /[37]$/.test(idOf(message.content))) return
      await pause(Math.random() * 3000)
      if (life.signal.aborted) return
      this.ledger.acked(queue, idOf(message.content))
      this.excused.add(`${queue}: ${idOf(message.content)} is out of order`)
      channel.ack(message)
    })
    await once(life.signal, 'abort')
  }

  /** No message may come twice with the same delivery count, and only one with a count is `redelivered`. */
  private async retry(node: TestNode, life: AbortController): Promise<void> {
    const channel = await (await connectAmqp(node.url, life)).createChannel()
    channel.on('close', () => life.abort())
    await channel.prefetch(1)
    await channel.consume('retried', async (message) => {
      if (message === null) return
      const count = message.properties.headers?.['x-delivery-count'] ?? 0
      const attempt = `retried: ${message.content} with the count ${count}`
      if (this.attempts.has(attempt)) this.ledger.problems.push(`${attempt} came twice`)
      if (message.fields.redelivered !== count > 0)
        this.ledger.problems.push(`${attempt} has the wrong flag`)
      this.attempts.add(attempt)
      await pause(this.pauseMs)
      if (!life.signal.aborted) channel.reject(message, count < 3)
    })
    await once(life.signal, 'abort')
  }

  private async contend(node: TestNode, life: AbortController): Promise<void> {
    const { histories, pauseMs } = this
    const connection = await connectAmqp(node.url, life)
    while (!life.signal.aborted) {
      const channel = (await connection.createChannel()).on('error', () => {})
      for (let ok = true; ok;) {
        // All clients ask at the same moment.
        await pause(pauseMs - (performance.now() % pauseMs))
        if (histories.at(-1)?.length === operationsPerExchange) histories.push([])
        const name = `contended-${histories.length}`
        const request = (['direct', 'fanout', 'absent'] as const)[randomInt(4)] ?? 'check'
        const operation: Operation = { request, start: performance.now() }
        histories.at(-1)?.push(operation)
        ok = await ask(channel, name, request)
        operation.answer = { ok, at: performance.now() }
      }
    }
  }

  private async declare(node: TestNode, life: AbortController): Promise<void> {
    const channel = await (await connectAmqp(node.url, life)).createChannel()
    while (!life.signal.aborted) {
      const [name, since] = [`exchange-${this.names++}`, performance.now()]
      await channel.assertExchange(name, 'direct')
      if (Math.random() < 0.2) this.declared.add(name)
      else await channel.deleteExchange(name).then(() => this.deleted.add(name))
      this.progress.set(`declarer on ${node.name}`, since)
      await pause(4 * this.pauseMs)
    }
  }
}

/** False if the broker refuses. Throws if there is no answer. */
async function ask(
  channel: Channel,
  exchange: string,
  request: Operation['request'],
): Promise<boolean> {
  try {
    if (request === 'check') await channel.checkExchange(exchange)
    else if (request === 'absent') await channel.deleteExchange(exchange)
    else await channel.assertExchange(exchange, request)
    return true
  } catch (error) {
    if ([404, 406].includes((error as { code: number }).code)) return false
    throw error
  }
}
