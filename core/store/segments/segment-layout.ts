// Decides where a compaction puts the messages of each queue. A queue reads a segment from its first message to its
// last. If a thousand queues were mixed in it, each would read all of it. So there are three places:
//
//   own       a queue with many bytes, none of which other queues share, has a segment to itself
//   mixed     large groups of queues go into the common segment, in the order of the log
//   gathered  small groups follow there, one after the other
//
// Queues that share messages form a group, so that those are stored once. If a group has members with only a small
// part of its messages, these get copies and form small groups.

import { segmentBlockBytes } from '../format/wal-format.ts'

/** A queue with fewer bytes than this shares a segment with others. Otherwise each would get a file. */
const ownSegmentBytes: number = 512 * 1024
/** This limits the number of open files. */
const ownSegmentsMax = 64
/** A queue should not have to read more than so many times its own bytes. */
export const readFactorMax = 32
/** A message with more targets than this is a broadcast, which is not copied for each of them. */
const narrowTargetsMax = 16
/** The copies of a group's other messages may have so many times its bytes, or none are made. */
const copyFactorMax = 3
/** A segment takes about so many bytes for each queue of a message. */
const targetBytes = 12
/** Gathered messages are held in memory. Only a compaction of several generations can have so many bytes. */
const gatheredBytesMax: number = 128 * 1024 * 1024

/** How many bytes a queue or a group takes in a segment, and how many of these are the messages of broadcasts. */
interface Sizes {
  bytes: number
  broadcastBytes: number
}

export interface QueueGroup extends Sizes {
  place: 'own' | 'mixed' | 'gathered'
  members: Member[]
}

interface Member extends Sizes {
  group: QueueGroup
}

/** Queues are known by their `levelKey`, so each priority level counts as one. */
export class SegmentLayout {
  /** Whether a message can have targets in different groups. Set by `decide`, as is the next. */
  hasCopies = false
  gatheredBytes = 0
  private readonly members: Map<number, Member> = new Map()

  get isEmpty(): boolean {
    return this.members.size === 0
  }

  // HOT: once per message of an old generation and queue
  /** Counts a message for one of its `targets` queues. For each further one, `earlier` is the last result. */
  count(
    queue: number,
    bytes: number,
    targets: number,
    earlier: QueueGroup | undefined,
  ): QueueGroup {
    const member = this.memberOf(queue)
    const broadcastBytes = targets > narrowTargetsMax ? bytes : 0
    grow(member, bytes + targetBytes, broadcastBytes)
    if (earlier === undefined) grow(member.group, bytes + targets * targetBytes, broadcastBytes)
    else if (earlier !== member.group) merge(earlier, member.group)
    return member.group
  }

  /** To be called when all messages are counted. `mayCopy` says that the disk has room for copies. */
  decide(mayCopy: boolean): void {
    if (mayCopy) for (const group of this.groups()) this.separateSmallMembers(group)
    const groups = this.groups().sort((one, other) => one.bytes - other.bytes)
    const large = groups.filter(
      ({ bytes, members, place }) =>
        place === 'mixed' && members.length === 1 && bytes >= ownSegmentBytes,
    )
    for (const group of large.slice(-ownSegmentsMax)) group.place = 'own'
    const others = groups.filter(({ place }) => place === 'mixed')
    const total = sumOf(others).bytes
    for (const group of others) if (group.bytes * readFactorMax < total) this.gather([group])
  }

  groupOf(queue: number): QueueGroup {
    return this.memberOf(queue).group
  }

  private separateSmallMembers(group: QueueGroup): void {
    if (group.bytes < ownSegmentBytes) return
    const small = group.members.filter(({ bytes }) => bytes * readFactorMax < group.bytes)
    const { bytes, broadcastBytes } = sumOf(small)
    if (small.length === 0 || bytes - broadcastBytes > copyFactorMax * group.bytes) return
    // The copies of broadcasts get as many bytes as the group has, so several members may have to share one.
    // Groups that are smaller than a block would gain little.
    const count =
      broadcastBytes <= group.bytes
        ? small.length
        : Math.floor(group.bytes / Math.max(group.broadcastBytes, segmentBlockBytes))
    const size = Math.ceil(small.length / count)
    const parts = Array.from({ length: Math.ceil(small.length / size) }, (_, i) =>
      partOf(group, small.slice(i * size, (i + 1) * size)),
    )
    if (parts.length < 2 || !this.gather(parts)) return
    this.hasCopies = true
    for (const part of parts) for (const member of part.members) member.group = part
    Object.assign(
      group,
      partOf(
        group,
        group.members.filter((member) => member.group === group),
      ),
    )
  }

  /** False if these groups would take too much memory. */
  private gather(groups: readonly QueueGroup[]): boolean {
    const bytes = this.gatheredBytes + sumOf(groups).bytes
    if (bytes > gatheredBytesMax) return false
    this.gatheredBytes = bytes
    for (const group of groups) group.place = 'gathered'
    return true
  }

  private groups(): QueueGroup[] {
    return [...new Set(Array.from(this.members.values(), ({ group }) => group))]
  }

  private memberOf(queue: number): Member {
    let member = this.members.get(queue)
    if (member === undefined) {
      member = {
        bytes: 0,
        broadcastBytes: 0,
        group: { place: 'mixed', bytes: 0, broadcastBytes: 0, members: [] },
      }
      member.group.members.push(member)
      this.members.set(queue, member)
    }
    return member
  }
}

function merge(one: QueueGroup, other: QueueGroup): void {
  const [larger, smaller] = one.members.length >= other.members.length ? [one, other] : [other, one]
  grow(larger, smaller.bytes, smaller.broadcastBytes)
  for (const member of smaller.members) {
    member.group = larger
    larger.members.push(member)
  }
}

/** A group of some members of `whole`, with the sizes that it has at most. */
function partOf(whole: QueueGroup, members: Member[]): QueueGroup {
  const sum = sumOf(members)
  const broadcastBytes = Math.min(whole.broadcastBytes, sum.broadcastBytes)
  const bytes = Math.min(whole.bytes, sum.bytes - sum.broadcastBytes + broadcastBytes)
  return { place: 'mixed', members, bytes, broadcastBytes }
}

function sumOf(all: readonly Sizes[]): Sizes {
  const sum = { bytes: 0, broadcastBytes: 0 }
  for (const { bytes, broadcastBytes } of all) grow(sum, bytes, broadcastBytes)
  return sum
}

function grow(sizes: Sizes, bytes: number, broadcastBytes: number): void {
  sizes.bytes += bytes
  sizes.broadcastBytes += broadcastBytes
}
