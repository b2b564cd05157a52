// The streams of a vhost. Until the old broker is closed, it alone writes them, and those here are copies with the same
// offsets. What clients need of the old broker meanwhile waits in their shard (core/shard/state/stream-copies.ts).

import { copiesStreams } from '../../../../shared/links/migration.ts'
import type { QueueRecord } from '../../../../shared/topology/records.ts'
import type { TopologyChange } from '../../../../shared/topology/topology-change.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import { StoredRow } from '../../runtime/stored-row.ts'
import type { Control } from '../control.ts'
import type { Joint, Part } from '../joint.ts'
import type { Leg } from '../legs.ts'
import { StreamCopy } from './stream-copy.ts'

/** For each stream, by its id: the offset there at which its copy has ended. */
interface Row {
  readonly ends: readonly (readonly [id: number, next: number])[]
}

interface Running {
  readonly leg: Leg
  /** The last one. It has a copy when that is open. */
  attempt?: Attempt
  copy?: StreamCopy | undefined
}

const pauseMs = 20

export class Streams implements Part {
  private readonly joint: Joint
  private readonly control: Control
  private readonly row: StoredRow<Row>
  private readonly running: Map<QueueRecord, Running> = new Map()
  private isFollowing: boolean

  constructor(joint: Joint, control: Control) {
    this.joint = joint
    this.control = control
    this.row = new StoredRow(joint.host, 'migration.streams', joint.vhost.name)
    this.isFollowing = copiesStreams(joint.state())
    for (const stream of joint.vhost.queues.values()) this.follow(stream)
  }

  onChange(change: TopologyChange): void {
    if (change.change === 'queueDeclared') this.follow(this.joint.vhost.queues.get(change.name))
    else if (change.change === 'queueDeleted')
      for (const stream of this.running.keys()) if (stream.deleted) void this.stop(stream)
  }

  /** Publishers here go on until `onClosed`, so a stream never counts as something that is left. */
  async fetchRest(): Promise<number> {
    if (this.joint.state().phase === 'finishing') await this.withEach((copy) => copy.catchUp())
    return 0
  }

  async giveBack(): Promise<number> {
    await this.withEach((copy) => copy.giveBack())
    return 0
  }

  async onClosed(): Promise<void> {
    const { phase } = this.joint.state()
    if (phase === 'checking') await this.fetchLateMessages()
    if (phase !== 'closing') return
    this.isFollowing = false
    const ends = new Map<number, number>()
    await this.withEach(async (copy, { id }) => {
      await copy.close()
      ends.set(id, copy.here.next)
    })
    await this.stopAll()
    if (ends.size > 0) await this.row.write({ ends: [...ends] })
  }

  async leave(): Promise<void> {
    await this.row.write(undefined)
  }

  /** What the old broker has delayed, or has got from clients that were left there, follows as new messages. */
  private async fetchLateMessages(): Promise<void> {
    const ends = new Map((await this.row.read())?.ends)
    for (const stream of this.joint.vhost.queues.values())
      if (ends.has(stream.id)) this.start(stream, ends.get(stream.id))
    await this.withEach((copy) => copy.catchUp())
    await this.stopAll()
  }

  private follow(stream: QueueRecord | undefined): void {
    if (this.isFollowing && stream?.type === 'stream' && !this.running.has(stream))
      this.start(stream)
  }

  private start(stream: QueueRecord, restFrom?: number): void {
    const { joint } = this
    const running: Running = {
      leg: joint.legs.start(`stream '${stream.name}'`, 'fetched', async (attempt) => {
        // A stream that was declared here has to be there first.
        await Promise.all(joint.preparations)
        running.attempt = attempt
        running.copy = undefined
        running.copy = await StreamCopy.open(joint, attempt, stream.name, restFrom)
      }),
    }
    this.running.set(stream, running)
  }

  private async stop(stream: QueueRecord): Promise<void> {
    const running = this.running.get(stream)
    this.running.delete(stream)
    await running?.leg.stop()
  }

  private async stopAll(): Promise<void> {
    await Promise.all([...this.running.keys()].map((stream) => this.stop(stream)))
  }

  /** Waits for the streams that fail, unless the step is forced. Those that the old broker lacks are left out. */
  private async withEach(
    work: (copy: StreamCopy, stream: QueueRecord) => Promise<void>,
  ): Promise<void> {
    const { joint } = this
    const { phase } = joint.state()
    const all = [...this.running]
    const found = await this.control.lookAtAll(all.map(([{ name }]) => name))
    const left = new Map(all.filter((_, at) => found[at] !== undefined))
    const begun = new Set<StreamCopy>()
    for (; left.size > 0 && joint.state().phase === phase; await joint.pause(pauseMs)) {
      for (const [stream, { attempt, copy }] of left) {
        if (stream.deleted || (attempt?.ending !== undefined && joint.state().isForced))
          left.delete(stream)
        if (copy === undefined || copy.attempt.ending !== undefined || begun.has(copy)) continue
        begun.add(copy)
        work(copy, stream).then(
          () => left.delete(stream),
          (error: unknown) => copy.attempt.fail(error),
        )
      }
    }
  }
}
