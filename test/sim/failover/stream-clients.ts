// Clients of the stream protocol. A named publisher repeats what is not confirmed, so the stream has to hold each of its
// numbers exactly once, at the offset that equals it.

import type { Socket } from 'node:net'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import { stream } from '../../../gateways/stream/index.ts'
import type { StreamFrame } from '../../support/stream-peer.ts'
import {
  Command,
  oneMessage,
  plain,
  StreamPeer,
  text,
  u8,
  u16,
  u32,
} from '../../support/stream-peer.ts'
import { check } from '../violation.ts'
import type { SimClient } from './client.ts'
import type { SimCluster } from './cluster.ts'
import type { Task } from './scheduler.ts'
import { ScriptedClient } from './scripted-client.ts'

const [response, ok] = [0x8000, 1]
const commandNames = new Map(Object.entries(Command).map(([name, key]) => [key as number, name]))

/** How far one reader has got, or a group with a single active one. */
interface Progress {
  readonly isGroup: boolean
  next: number
}

export function createStreamClients(cluster: SimCluster): SimClient[] {
  return [0, 1].flatMap((index) => {
    const writer = new Writer(cluster, `stream-${index}`)
    const group = { isGroup: true, next: 0 }
    const readers = [{ isGroup: false, next: 0 }, group, group].map(
      (progress, number) =>
        new Reader(cluster, `reader-${number}-of-${writer.name}`, writer, progress),
    )
    return [writer, ...readers]
  })
}

abstract class StreamClient extends ScriptedClient<StreamFrame> {
  protected readonly protocol: Protocol = stream
  protected peer!: StreamPeer

  protected attach(socket: Socket): () => StreamFrame[] {
    this.peer = new StreamPeer(socket)
    return () => this.peer.frames.splice(0)
  }

  protected describe({ key, body }: StreamFrame): string {
    const name = commandNames.get(key & ~response)
    if (key === Command.deliver) return `${name} ${numbersIn(body)}`
    return `${name} ${body.toString('hex', 0, 32)}`
  }

  protected takes(frame: StreamFrame): boolean {
    if (frame.key === Command.close) return this.giveUp(frame)
    const isError = frame.key === Command.publishError || frame.key === Command.metadataUpdate
    return isError && this.giveUp(frame, false)
  }

  protected *logIn(): Task {
    yield* this.call('peerProperties', u32(0))
    yield* this.call('saslHandshake')
    yield* this.call('authenticate', plain('guest', 'guest'))
    yield* this.next('tune')
    this.peer.send(Command.tune | response, u32(1_048_576), u32(0))
    yield* this.call('open', text('/'))
  }

  protected *call(name: keyof typeof Command, ...fields: readonly Buffer[]): Task {
    this.peer.send(Command[name], u32(1), ...fields)
    const answer = yield* this.next(name)
    check(answer.body.readUInt16BE(4) === ok, () => `${this.name} got ${this.describe(answer)}`)
  }
}

/** It has the name of its stream. */
class Writer extends StreamClient {
  sent = 0
  private readonly unconfirmed: Set<number> = new Set()

  override missing(): string | undefined {
    return super.missing() ?? (this.unconfirmed.size > 0 ? 'a confirm' : undefined)
  }

  protected *script(): Task {
    const { cluster, unconfirmed } = this
    const publish = (number: number): void => {
      this.note(`publishes ${number}`)
      unconfirmed.add(number)
      this.peer.send(Command.publish, oneMessage(1, number, `number ${number};`))
    }
    yield* this.logIn()
    if (!this.isPrepared) yield* this.call('create', text(this.name), u32(0))
    yield* this.call('declarePublisher', u8(1), text('writer'), text(this.name))
    this.isPrepared = true
    for (const number of unconfirmed) publish(number)
    for (; ; yield* cluster.scheduler.sleep(this.random.between(1, 40)))
      if (cluster.hasTraffic && unconfirmed.size < 20) publish(this.sent++)
  }

  protected override takes(frame: StreamFrame): boolean {
    if (frame.key !== Command.confirm) return super.takes(frame)
    for (let at = 5; at < frame.body.length; at += 8)
      check(
        this.unconfirmed.delete(Number(frame.body.readBigUInt64BE(at))),
        () => `${this.name} got a confirm too many`,
      )
    return true
  }
}

class Reader extends StreamClient {
  private readonly writer: Writer
  private readonly progress: Progress

  constructor(cluster: SimCluster, name: string, writer: Writer, progress: Progress) {
    super(cluster, name)
    this.writer = writer
    this.progress = progress
  }

  override missing(): string | undefined {
    const { next } = this.progress
    return super.missing() ?? (next < this.writer.sent ? `offset ${next}` : undefined)
  }

  protected *script(): Task {
    const properties = this.progress.isGroup
      ? ['name', 'group', 'single-active-consumer', 'true']
      : []
    yield* this.logIn()
    yield* this.waitFor('its stream', () => this.writer.isPrepared)
    yield* this.call(
      'subscribe',
      u8(1),
      text(this.writer.name),
      this.fromNextOffset(),
      u16(5),
      u32(properties.length / 2),
      ...properties.map(text),
    )
    this.isPrepared = true
  }

  protected override takes(frame: StreamFrame): boolean {
    const { key, body } = frame
    if (key === Command.consumerUpdate)
      this.peer.send(key | response, body.subarray(0, 4), u16(ok), this.fromNextOffset())
    else if (key === Command.deliver)
      this.onChunk(Number(body.readBigUInt64BE(25)), numbersIn(body))
    // A member that is no longer active has its last credit refused.
    else return key === (Command.credit | response) || super.takes(frame)
    return true
  }

  private onChunk(first: number, numbers: readonly number[]): void {
    const { name, progress } = this
    const isNext = progress.isGroup ? first <= progress.next : first === progress.next
    check(isNext, () => `${name} got offset ${first} instead of ${progress.next}`)
    check(
      numbers.every((number, index) => number === first + index),
      () => `${name} got ${numbers} at offset ${first}`,
    )
    progress.next = Math.max(progress.next, first + numbers.length)
    this.peer.send(Command.credit, u8(1), u16(1))
  }

  private fromNextOffset(): Buffer {
    return Buffer.concat([u16(4), u32(0), u32(this.progress.next)])
  }
}

function numbersIn(chunk: Buffer): number[] {
  return Array.from(chunk.toString('latin1').matchAll(/number (\d+);/g), ([, digits]) =>
    Number(digits),
  )
}
