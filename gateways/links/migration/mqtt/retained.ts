// Copies the retained messages of the old broker, and at `undo` gives it those that were set here. For each topic a
// row says which message here is a copy, and only that is ever replaced.

import { hash } from 'node:crypto'
import { unpack } from '../../../../shared/bus/control.ts'
import type { Replies } from '../../../../shared/bus/replies.ts'
import { isTopic } from '../../../../shared/message/mqtt-topic.ts'
import { registryShard } from '../../../../shared/placement.ts'
import type { RetainedMessages, RetainedPacket } from '../../../host/mqtt-state.ts'
import type { LinkMessage } from '../../runtime/message.ts'
import { StoredRow } from '../../runtime/stored-row.ts'
import type { Joint } from '../joint.ts'
import type { ListedBinding } from '../old/mqtt-sessions.ts'
import { isWarren, subscriptionOf } from '../old/mqtt-sessions.ts'
import { pathOf } from '../old/old-broker.ts'
import { listRetained, publishRetained, readByApi, readByMqtt } from './old-retained.ts'
import { retainedTopicOf } from './topics.ts'

interface Row {
  readonly topic: string
  /** A client has set or deleted it here. */
  readonly isOwn?: boolean
  /** That of the copy. */
  readonly version?: string | undefined
}

const table = 'migration.retained'
const listMs = 5000
const topicsAtOnce = 200
const markedMax = 100_000

export class Retained {
  private readonly joint: Joint
  private readonly here: RetainedMessages
  private readonly isWarren: boolean
  /** Topics whose rows are known to say `isOwn`. */
  private readonly marked: Set<string> = new Set()
  /** What Warren's list has said of each topic when that was last copied. */
  private listed: ReadonlyMap<string, string> = new Map()
  private turn: Promise<unknown> = Promise.resolve()
  /** Subscribers do not wait for the old broker before this time. */
  private askAt = 0
  private isClosed = false

  constructor(joint: Joint, here: RetainedMessages) {
    this.joint = joint
    this.here = here
    this.isWarren = isWarren(joint.state().product)
  }

  follow(): void {
    if (this.isWarren) this.joint.repeatAsking(listMs, () => this.fetchListed())
  }

  onPublish(message: LinkMessage): void {
    const { marked } = this
    const topic = retainedTopicOf(message)
    if (topic === undefined || marked.has(topic)) return
    if (marked.size >= markedMax) marked.clear()
    marked.add(topic)
    this.joint.prepare(this.rowOf(topic).write({ topic, isOwn: true }))
  }

  /** Copies what these filters are about to get. RabbitMQ answers only those without wildcards. */
  async fetch(filters: readonly string[]): Promise<void> {
    const { host } = this.joint
    const begun = host.now()
    if (begun < this.askAt) return
    if (this.isWarren && !filters.every(isTopic)) await this.fetchListed()
    await this.copy([...new Set(filters.filter(isTopic))])
    // A long list, or a listener that does not answer, must not hold up all logins.
    const tookMs = host.now() - begun
    if (tookMs > host.settings['mqtt.login_timeout'] / 4) this.askAt = host.now() + 10 * tookMs
  }

  async fetchRest(): Promise<void> {
    const { host, old, vhost } = this.joint
    const topics = new Set<string>()
    if (this.isWarren) {
      for (const topic of (await listRetained(this.joint)).keys()) topics.add(topic)
    } else {
      const exchange = host.settings['mqtt.exchange']
      const path = pathOf('exchanges', vhost.name, exchange, 'bindings', 'source')
      for (const each of (await old.find<ListedBinding[]>(path)) ?? [])
        topics.add(subscriptionOf(each).name)
    }
    for await (const rows of this.rows()) for (const { topic } of rows) topics.add(topic)
    await this.copy([...topics].filter(isTopic))
    this.isClosed = true
  }

  async giveBack(): Promise<void> {
    const { vhost } = this.joint
    await Promise.all(this.joint.preparations)
    for await (const rows of this.rows()) {
      const topics = rows.filter(({ isOwn }) => isOwn).map(({ topic }) => topic)
      for (const topic of topics) this.marked.delete(topic)
      await publishRetained(this.joint, topics, (topic) => this.here.packetOf(vhost, topic))
      const done = topics.filter((topic) => !this.marked.has(topic))
      await Promise.all(done.map((topic) => this.rowOf(topic).write(undefined)))
    }
  }

  async forget(): Promise<void> {
    this.isClosed = true
    await this.turn
    for await (const rows of this.rows())
      await Promise.all(rows.map(({ topic }) => this.rowOf(topic).write(undefined)))
  }

  private async fetchListed(): Promise<void> {
    if (this.isClosed) return
    const before = this.listed
    const listed = await listRetained(this.joint)
    const topics = new Set([...listed.keys(), ...before.keys()])
    await this.copy([...topics].filter((topic) => listed.get(topic) !== before.get(topic)))
    this.listed = listed
  }

  private async copy(topics: readonly string[]): Promise<void> {
    for (let at = 0; at < topics.length; at += topicsAtOnce) {
      // Two copies of one topic at a time would each take the other for a client's message.
      const done = this.turn.then(() => this.copySome(topics.slice(at, at + topicsAtOnce)))
      this.turn = done.catch(() => undefined)
      await done
    }
  }

  private async copySome(topics: readonly string[]): Promise<void> {
    if (this.isClosed) return
    const found = await (this.isWarren ? readByApi : readByMqtt)(this.joint, topics)
    await Promise.all([...found].map(([topic, message]) => this.store(topic, message)))
  }

  private async store(topic: string, message: RetainedPacket | undefined): Promise<void> {
    const stored = this.rowOf(topic)
    const row = await stored.read()
    if (row?.isOwn || this.marked.has(topic) || (row === undefined && message === undefined)) return
    const version = await this.here.replace(this.joint.vhost, topic, row?.version, message)
    if (version !== row?.version && !this.marked.has(topic)) await stored.write({ topic, version })
  }

  /** The store cuts long keys. */
  private rowOf(topic: string): StoredRow<Row> {
    return new StoredRow(this.joint.host, table, this.prefix() + hash('sha256', topic, 'base64'))
  }

  private prefix(): string {
    const { state, vhost } = this.joint
    return `${vhost.id}\0${state().startedAt}\0`
  }

  private async *rows(): AsyncGenerator<Row[]> {
    const prefix = Buffer.from(this.prefix())
    const op = { op: 'keyValueScan', table, prefix, filter: null, bytesMax: 64 * 1024 } as const
    let after: Uint8Array | null = null
    do {
      const page: Replies['keyValueScan'] = await this.joint.ask<'keyValueScan'>(registryShard, {
        ...op,
        after,
      })
      yield page.rows.map(([, value]) => unpack<Row>(value))
      after = page.next
    } while (after !== null)
  }
}
