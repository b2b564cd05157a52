// Writes what a data directory keeps by shard once more, into another folder and for another number of shards. The
// same data always gives the same shards, byte for byte. This is all that lies in shards, and where it goes:
//
//   messages of a queue, also scheduled ones   with the queue, at the same positions
//     and dead letters that wait
//   ids by which a queue finds duplicates      with the queue; the log has them under its negative id
//   those of an exchange                       to the shard that its name gives
//   messages that an exchange delays           any shard may have them, so they get new positions behind those of
//                                                the other old shards that go to the same new one
//   a stream with its offsets and sequences    with its queue, as links to the same files
//   the queues of MQTT for QoS 2               see mqtt-sessions.ts
//   damaged files that were moved aside        they stay aside

import { constants, copyFileSync, existsSync, linkSync } from 'node:fs'
import { basename, join } from 'node:path'
import { placeQueue } from '../../../shared/placement.ts'
import type { Disk } from '../files/disk.ts'
import {
  asideFolder,
  segmentFolder,
  shardFolder,
  streamFolder,
  streamMark,
  streamMarksFolder,
  streamsFolder,
  walFolder,
} from '../files/layout.ts'
import type { NodeFacts } from '../files/node-directory.ts'
import { Declarations } from './declarations.ts'
import { MqttSessions } from './mqtt-sessions.ts'
import { NewShard } from './new-shard.ts'
import type { Message, Target } from './old-shard.ts'
import { OldShard } from './old-shard.ts'
import { refuseUnknown } from './refusals.ts'

const shardParts = [walFolder, segmentFolder, streamsFolder, streamMarksFolder, asideFolder]

export interface RewritePlan {
  readonly disk: Disk
  readonly from: string
  readonly facts: NodeFacts
  readonly to: string
  readonly shards: number
  readonly generationBytes: number
  /** Gets the size of each old segment that has been read. */
  readonly onRead: (bytes: number) => void
}

export interface Rewritten {
  /** Streams count too. */
  readonly queues: number
  /** See MqttSessions. */
  readonly inexactSessions: readonly string[]
}

/** All that it has written is durable when it returns. */
export function rewrite(plan: RewritePlan): Promise<Rewritten> {
  return new Rewrite(plan).run()
}

class Rewrite {
  private readonly plan: RewritePlan
  private readonly declarations: Declarations
  private readonly sessions: MqttSessions
  private readonly shards: readonly NewShard[]
  private isTracked = true

  constructor(plan: RewritePlan) {
    const { disk, facts, from, generationBytes, shards, to } = plan
    this.plan = plan
    this.declarations = new Declarations(from, shards)
    this.sessions = new MqttSessions(from, this.declarations, facts.shards)
    this.shards = Array.from(
      { length: shards },
      (_, shard) =>
        new NewShard({ disk, folder: shardFolder(to, shard), salt: facts.salt, generationBytes }),
    )
  }

  async run(): Promise<Rewritten> {
    const { declarations, plan, sessions, shards } = this
    for (const { name, shard } of declarations.queues.values()) {
      if (shard >= plan.facts.shards) refuseUnknown(`queue '${name}' is on shard ${shard}`)
    }
    for (let shard = 0; shard < plan.facts.shards; shard++) this.moveShard(shard)
    sessions.distribute(shards)
    for (const shard of shards) shard.finish(this.isTracked)
    await declarations.writeTo(plan.to)
    await sessions.writeTo(plan.to)
    return { queues: declarations.queues.size, inexactSessions: [...sessions.inexact] }
  }

  private moveShard(shard: number): void {
    const { disk, facts, from, onRead } = this.plan
    const folder = shardFolder(from, shard)
    for (const path of this.filesIn(folder)) {
      if (!shardParts.some((part) => part(folder) === path)) refuseUnknown(`there is ${path}`)
    }
    const places = this.placesOf(shard)
    const isQueue = (id: number): boolean => this.declarations.queues.has(id)
    const old = new OldShard(disk, folder, facts.salt, [...places.keys()], isQueue)
    old.read((message, targets) => this.send(message, targets, places), onRead)
    const levels = old.levels()
    for (const [id, level] of levels) {
      if (!this.isRenumbered(id)) places.get(id)?.endLevel(id, level)
    }
    // If only some logs have tracked deliveries, more messages count as redelivered, but none fewer.
    if (levels.length > 0) this.isTracked &&= old.isTracked
    this.linkStreams(shard)
    const aside = asideFolder(shardFolder(this.plan.to, shard % this.shards.length))
    const files = [...this.filesIn(asideFolder(folder)), ...old.straySegments()]
    this.link(files, aside, `${basename(folder)}-`)
  }

  /** The new shard for each id that the log of an old one may have. */
  private placesOf(shard: number): Map<number, NewShard> {
    const { declarations, plan, shards } = this
    const places = new Map<number, NewShard>()
    const place = (id: number, to: number): unknown => places.set(id, shards[to] as NewShard)
    for (const queue of declarations.queues.values()) {
      if (queue.shard !== shard) continue
      place(queue.id, declarations.newShardOf(queue))
      if (!this.sessions.has(queue.id)) place(-queue.id, declarations.newShardOf(queue))
    }
    for (const { id, vhost, name } of declarations.exchanges.values()) {
      place(id, shard % shards.length)
      if (placeQueue(vhost, name, plan.facts.shards) === shard)
        place(-id, placeQueue(vhost, name, shards.length))
    }
    return places
  }

  private isRenumbered(id: number): boolean {
    return this.declarations.exchanges.has(id) || this.sessions.has(id)
  }

  /** A message is stored once on each shard that has some of its queues. */
  private send(message: Message, targets: readonly Target[], places: Map<number, NewShard>): void {
    const byShard = new Map<NewShard, Target[]>()
    for (const target of targets) {
      const { queue } = target
      const to = places.get(queue) as NewShard
      if (this.sessions.has(queue)) this.sessions.hold(message, target)
      else if (this.declarations.exchanges.has(queue))
        to.add(message, [{ ...target, position: to.nextPosition(queue) }])
      else byShard.getOrInsert(to, []).push(target)
    }
    for (const [to, some] of byShard) to.add(message, some)
  }

  /** As at a start, the files of streams that were deleted are left behind. */
  private linkStreams(shard: number): void {
    const { declarations, plan } = this
    const from = shardFolder(plan.from, shard)
    for (const queue of declarations.queues.values()) {
      if (queue.shard !== shard || queue.type !== 'stream') continue
      const to = shardFolder(plan.to, declarations.newShardOf(queue))
      this.link(this.filesIn(streamFolder(from, queue.id)), streamFolder(to, queue.id))
      this.link([streamMark(from, queue.id)].filter(existsSync), streamMarksFolder(to))
    }
  }

  private filesIn(folder: string): string[] {
    return existsSync(folder) ? this.plan.disk.list(folder).map((name) => join(folder, name)) : []
  }

  private link(files: readonly string[], folder: string, prefix = ''): void {
    const { disk } = this.plan
    if (files.length === 0) return
    disk.makeFolder(folder)
    for (const file of files) {
      const path = join(folder, prefix + basename(file))
      try {
        linkSync(file, path)
      } catch {
        // Some file systems have no links.
        copyFileSync(file, path, constants.COPYFILE_FICLONE)
        const fd = disk.open(path)
        disk.sync(fd)
        disk.close(fd)
      }
    }
    disk.syncFolder(folder)
  }
}
