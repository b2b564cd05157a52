// Copies what a stream stores beside its messages: the offsets of consumers, and the last ids of publishers.

import { viewOf } from '../../../../shared/bytes/view.ts'
import { TrackingType } from '../../../../shared/stream/chunk.ts'
import type { PublishingId } from '../../../../shared/stream/publishing-id.ts'
import { readId } from '../../../../shared/stream/publishing-id.ts'
import { Key } from '../../../stream/codec/commands.ts'
import type { Joint } from '../joint.ts'
import { trackingOf } from '../old/stream-tracking.ts'
import type { StreamConnection } from './connection.ts'
import type { LocalStream } from './local-stream.ts'

interface Values {
  readonly offsets: Map<string, number>
  readonly sequences: Map<string, PublishingId>
}

export class TrackingCopy {
  private readonly joint: Joint
  private readonly there: StreamConnection | undefined
  private readonly here: LocalStream
  /** Whether the HTTP API of the old broker lists the names. */
  private isListed = true
  /** What the old broker had at the last copy. */
  private known: Values = { offsets: new Map(), sequences: new Map() }

  private constructor(joint: Joint, there: StreamConnection | undefined, here: LocalStream) {
    this.joint = joint
    this.there = there
    this.here = here
  }

  static async open(
    joint: Joint,
    there: StreamConnection | undefined,
    here: LocalStream,
  ): Promise<TrackingCopy> {
    const copy = new TrackingCopy(joint, there, here)
    copy.isListed = (await trackingOf(joint.old, joint.vhost.name, here.name)) !== undefined
    return copy
  }

  /**
   * Without a list, the names are found in the records that RabbitMQ sends with its chunks (shared/stream/chunk.ts).
   * They are stored at once, since the chunks are not read again after a crash.
   */
  onRecords(bytes: Buffer, isSnapshot: boolean): void {
    if (this.isListed) return
    const { known } = this
    const offsets: [string, number][] = []
    const sequences: [string, PublishingId][] = []
    for (let at = 0; at < bytes.length;) {
      const type = bytes.readUInt8(at)
      const nameEnd = at + 2 + bytes.readUInt8(at + 1)
      const name = bytes.toString('utf8', at + 2, nameEnd)
      at = nameEnd + (isSnapshot && type === TrackingType.sequence ? 16 : 8)
      const value = readId(viewOf(bytes), at - 8)
      if (type === TrackingType.offset && !known.offsets.has(name)) {
        known.offsets.set(name, Number(value))
        offsets.push([name, Number(value)])
      } else if (type === TrackingType.sequence && !known.sequences.has(name)) {
        known.sequences.set(name, value)
        sequences.push([name, value])
      }
    }
    if (offsets.length + sequences.length > 0) this.here.storeIfMissing({ offsets, sequences })
  }

  /**
   * Stores only what the messages here have caught up with. If the migration were abandoned, a later offset would make
   * its consumer skip new messages, and a later id would make them count as duplicates.
   */
  async copy(catchUp: () => Promise<void>): Promise<void> {
    if (!this.isListed && this.there !== undefined) await catchUp()
    const there = await this.read()
    await catchUp()
    const { known } = this
    const offsetsHere = new Map((await this.here.tracking()).offsets)
    // If a name has moved on both sides, it has processed all up to the higher offset.
    const offsets = [...there.offsets].filter(([name, offset]) => {
      const [before, here] = [known.offsets.get(name), offsetsHere.get(name)]
      return (
        offset !== here &&
        (here === undefined || here === before || (offset !== before && here < offset))
      )
    })
    const sequences = [...there.sequences]
    if (offsets.length + sequences.length > 0) await this.here.store({ offsets, sequences })
    this.known = there
  }

  /** Stores the offsets there that have moved on here. */
  async giveBack(): Promise<void> {
    const { here, there } = this
    if (there === undefined) return
    const { offsets } = await this.read()
    for (const [name, offset] of (await here.tracking()).offsets) {
      if (offset === this.known.offsets.get(name) || offset <= (offsets.get(name) ?? -1)) continue
      there.send(Key.storeOffset, (frame) => frame.string(name).string(here.name).u64(offset))
      // Storing has no answer, but this one comes behind it.
      await this.offsetThere(name)
    }
  }

  /** Undefined if the old broker cannot be asked. */
  async sequenceThere(reference: string): Promise<PublishingId | undefined> {
    const fields = await this.there?.ask(Key.queryPublisherSequence, (frame) =>
      frame.string(reference).string(this.here.name),
    )
    return fields && readId(viewOf(fields.bytes), fields.take(8))
  }

  private async offsetThere(name: string): Promise<number | undefined> {
    const fields = await this.there?.ask(Key.queryOffset, (frame) =>
      frame.string(name).string(this.here.name),
    )
    return fields?.u64()
  }

  private async read(): Promise<Values> {
    const { old, vhost } = this.joint
    if (!this.isListed) {
      const { offsets, sequences } = await this.here.tracking()
      return {
        offsets: await askedFor(offsets, (name) => this.offsetThere(name)),
        sequences: await askedFor(sequences, (name) => this.sequenceThere(name)),
      }
    }
    const listed = await trackingOf(old, vhost.name, this.here.name)
    if (listed === undefined) throw new Error('the old broker no longer lists its stored offsets')
    const sequences = Object.entries(listed.writers ?? {})
    // JSON has rounded the large ids.
    const rounded = sequences.filter(([, id]) => !Number.isSafeInteger(id))
    const exact = await askedFor(rounded, (name) => this.sequenceThere(name))
    return {
      offsets: new Map(Object.entries(listed.offsets ?? {})),
      sequences: new Map([...sequences.filter(([, id]) => Number.isSafeInteger(id)), ...exact]),
    }
  }
}

async function askedFor<T>(
  named: readonly (readonly [string, unknown])[],
  ask: (name: string) => Promise<T | undefined>,
): Promise<Map<string, T>> {
  const found = await Promise.all(named.map(async ([name]) => [name, await ask(name)] as const))
  return new Map(found.filter((each): each is [string, Awaited<T>] => each[1] !== undefined))
}
