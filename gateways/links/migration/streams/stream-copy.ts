// One stream on both brokers, for as long as the connections last.

import type { HeldQuestion } from '../../../../shared/stream/copy.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import type { Joint } from '../joint.ts'
import { ChunkReader } from './chunk-reader.ts'
import { connectStream } from './connection.ts'
import { LocalStream } from './local-stream.ts'
import { MessageReader } from './message-reader.ts'
import type { Reader } from './reader.ts'
import { pause } from './reader.ts'
import { Relay } from './relay.ts'
import { TrackingCopy } from './tracking.ts'

/** Clients get what the old broker has at the moment, so this matters only for the page, and if that broker is lost. */
const trackingMs = 30_000

export class StreamCopy {
  readonly attempt: Attempt
  readonly here: LocalStream
  private readonly reader: Reader
  private readonly tracking: TrackingCopy
  private readonly relay: Relay
  private isRelaying = true
  private relayed: Promise<unknown> = Promise.resolve()
  private copied: Promise<void> = Promise.resolve()

  private constructor(
    attempt: Attempt,
    here: LocalStream,
    reader: Reader,
    tracking: TrackingCopy,
    relay: Relay,
  ) {
    this.attempt = attempt
    this.here = here
    this.reader = reader
    this.tracking = tracking
    this.relay = relay
  }

  /** See LocalStream for `restFrom`. */
  static async open(
    joint: Joint,
    attempt: Attempt,
    name: string,
    restFrom?: number,
  ): Promise<StreamCopy> {
    const { stream: listener } = joint.state()
    const vhost = joint.vhost.name
    const here = await LocalStream.open(attempt, vhost, name, restFrom)
    const there =
      listener === undefined
        ? undefined
        : await connectStream(attempt, joint.uriOf(listener), vhost)
    const tracking = await TrackingCopy.open(joint, there, here)
    const reader = await (there === undefined
      ? MessageReader.open(joint, attempt, here)
      : ChunkReader.open(there, here, restFrom === undefined ? tracking : undefined))
    const copy = new StreamCopy(
      attempt,
      here,
      reader,
      tracking,
      new Relay(joint, attempt, name, there),
    )
    if (restFrom === undefined) {
      copy.beside(copy.serveClients())
      copy.beside(copy.followTracking())
    }
    return copy
  }

  /** Resolves when all messages that the old broker has now are on disk here. */
  async catchUp(): Promise<void> {
    await this.reader.catchUp()
    await this.here.flushed()
  }

  /** The old broker gets nothing more, and all that it has is here afterwards. Publishers wait only for the last of it. */
  async close(): Promise<void> {
    await this.catchUp()
    this.isRelaying = false
    await this.relayed
    await this.copyTracking()
  }

  giveBack(): Promise<void> {
    return this.tracking.giveBack()
  }

  private async serveClients(): Promise<void> {
    const { here, tracking } = this
    for (let held = await here.takeHeld(); this.isRelaying; held = await here.takeHeld()) {
      const batches = held.filter((each) => each.kind === 'batch')
      this.relayed = this.relay.publish(batches).then((results) => here.settle(results))
      await this.relayed
      const questions = held.filter((each) => each.kind !== 'batch')
      for (const { id, name = '' } of questions.filter(({ kind }) => kind === 'sequence'))
        here.settle([{ id, sequence: await tracking.sequenceThere(name) }])
      const readers = questions.filter(({ kind }) => kind === 'place')
      if (readers.length > 0) this.beside(this.serveReaders(readers))
    }
  }

  private async serveReaders(questions: readonly HeldQuestion[]): Promise<void> {
    const isNamed = questions.some(({ name }) => name !== undefined)
    await (isNamed ? this.copyTracking() : this.catchUp())
    this.here.settle(questions.map(({ id }) => ({ id })))
  }

  private async followTracking(): Promise<void> {
    for (; ; await pause(this.attempt, trackingMs)) await this.copyTracking()
  }

  /** They take turns, so that an older offset is not stored last. */
  private copyTracking(): Promise<void> {
    this.copied = this.copied.then(() => this.tracking.copy(() => this.catchUp()))
    return this.copied
  }

  private beside(work: Promise<void>): void {
    work.catch((error: unknown) => this.attempt.fail(error))
  }
}
