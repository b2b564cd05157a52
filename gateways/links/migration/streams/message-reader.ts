// Copies a stream by AMQP 0-9-1, which tells the offset of each message but not its time.

import { StoredFormWriter } from '../../../../shared/amqp10/stored-form.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { migrationTag } from '../../../../shared/links/migration.ts'
import type { FieldValue } from '../../../../shared/message/value.ts'
import { fieldOf, integerOf, textField } from '../../../../shared/message/value.ts'
import type { BrokerClient } from '../../ends/broker-client.ts'
import { Attempt } from '../../runtime/attempt.ts'
import type { MessageSink, Source } from '../../runtime/ends.ts'
import type { LinkMessage } from '../../runtime/message.ts'
import { setHeaders } from '../../runtime/transforms.ts'
import { lookAt } from '../control.ts'
import type { Joint } from '../joint.ts'
import type { LocalStream } from './local-stream.ts'
import { otherMessages, pieceBytesMax } from './local-stream.ts'
import type { Reader } from './reader.ts'
import { pause } from './reader.ts'

export const offsetHeader = 'x-stream-offset'
/** More than a chunk has. */
const prefetch = 8192
/** The count of a stream lags, so one that seems empty gets this time to deliver. */
const emptyMs = 500
const lastChunkMsMax = 30_000

export class MessageReader implements Reader, MessageSink {
  private readonly joint: Joint
  private readonly attempt: Attempt
  private readonly source: Source
  private readonly here: LocalStream
  private readonly form: StoredFormWriter = new StoredFormWriter()
  /** The messages that are gathered for the next piece. */
  private entries: Buffer[] = []
  private offset = 0
  private bytes = 0
  private hasFilter = false

  private constructor(joint: Joint, attempt: Attempt, source: Source, here: LocalStream) {
    this.joint = joint
    this.attempt = attempt
    this.source = source
    this.here = here
    here.onProgress = (messages) => {
      if (messages > 0) source.settle(messages, 'accepted')
      source.setPaused(here.isFull())
    }
  }

  static async open(joint: Joint, attempt: Attempt, here: LocalStream): Promise<MessageReader> {
    const from = here.wasEmpty()
      ? textField('first')
      : ({ type: 'l', value: BigInt(here.next) } as const)
    const source = await openSource(await joint.connectThere(attempt), here.name, from)
    const reader = new MessageReader(joint, attempt, source, here)
    source.start(reader)
    return reader
  }

  async catchUp(): Promise<void> {
    const probe = new Attempt(this.attempt.host, this.attempt.title)
    const failed = probe.ended.then(() => Promise.reject(new Error(probe.reason)))
    const last = await Promise.race([this.lastOffsetThere(probe), failed]).finally(() => {
      probe.finish()
      return probe.close()
    })
    while (this.here.next <= last) await pause(this.attempt)
  }

  // HOT: once per message
  onMessage(message: LinkMessage): void {
    const offset = offsetOf(message)
    if (offset < this.here.next) return this.attempt.fail(otherMessages())
    setHeaders(message, [], [offsetHeader])
    const entry = this.entryOf(message)
    if (offset !== this.offset + this.entries.length || this.bytes + entry.length > pieceBytesMax)
      this.flush()
    if (this.entries.length === 0) {
      this.offset = offset
      queueMicrotask(() => this.flush())
    }
    this.entries.push(entry)
    this.bytes += entry.length
    this.hasFilter ||= this.form.filter.length > 0
  }

  private entryOf(message: LinkMessage): Buffer {
    const { form } = this
    const { body, props, route } = message
    const head = Buffer.concat([route.bytes(), props.bytes()])
    form.prepare(head, 0, route.size, 0, props.size, -1, message.hasDied() ? EntryFlag.died : 0)
    const entry = Buffer.allocUnsafe(4 + form.size(body.size))
    // Without a native part, the body is one section, and is asked for in one piece.
    form.write(
      entry,
      entry.writeUInt32BE(entry.length - 4),
      { copyTo: (to, at) => body.copyTo(to, at) },
      body.size,
    )
    return entry
  }

  private flush(): void {
    const { entries, hasFilter, here, offset } = this
    if (entries.length === 0) return
    const counts = { entries: entries.length, messages: entries.length }
    here.write({
      offset,
      time: this.attempt.host.wall(),
      hasFilter,
      ...counts,
      data: Buffer.concat(entries),
    })
    if (here.isFull()) this.source.setPaused(true)
    this.entries = []
    this.bytes = 0
    this.hasFilter = false
  }

  /** AMQP cannot ask for it, so the last chunk is read. -1 if the stream is empty. */
  private async lastOffsetThere(probe: Attempt): Promise<number> {
    const { host } = probe
    const look = lookAt(this.here.name)
    const there = await this.joint.connectThere(probe)
    const { messages } = await there.declare(look)
    let last = -1
    const source = await openSource(there, this.here.name, textField('last'))
    source.start({
      onMessage: (message) => {
        last = offsetOf(message)
      },
    })
    const until = host.now() + (messages > 0 ? lastChunkMsMax : emptyMs)
    while (last < 0 && host.now() < until) await pause(probe)
    if (last < 0 && messages > 0)
      throw new Error('the old broker does not deliver its last message')
    // It ends also if messages keep coming, since nothing is acknowledged.
    for (let before = -1, left = 20; before !== last && left > 0; left--) {
      before = last
      await there.declare(look)
      await pause(probe)
    }
    return last
  }
}

function openSource(there: BrokerClient, queue: string, from: FieldValue): Promise<Source> {
  const options = { queue, tag: migrationTag, prefetch, ackMode: 'on-confirm' } as const
  return there.openSource({ ...options, arguments: [[offsetHeader, from]] })
}

function offsetOf(message: LinkMessage): number {
  const offset = integerOf(fieldOf(message.headers(), offsetHeader))
  if (offset === undefined) throw new Error(`a message of a stream has no ${offsetHeader}`)
  return Number(offset)
}
