// Decides where a compaction puts the messages of each queue. A queue reads a segment from its first message to its
// last. If a thousand queues were mixed in it, each would read all of it. So there are three places:
//
//   own       a queue with many bytes, none of which other queues share, has a segment to itself
//   mixed     large groups of queues go into the common segment, in the order of the log
//   gathered  small groups follow there, one after the other
//
// Queues that share messages form a group, so that those are stored once. If a group has members with only a small
// part of its messages, these get copies and become groups of their own.

/** A queue with fewer bytes than this shares a segment with others. Otherwise each would get a file. */
const ownSegmentBytes: number = 512 * 1024
/** This limits the number of open files. */
const ownSegmentsMax = 64
/** A queue should not have to read more than so many times its own bytes. */
export const readFactorMax = 32
/** The copies for the small members of a group may have so many times its bytes, or none are made. */
const copyFactorMax = 2
/** Gathered messages are held in memory. Only a compaction of several generations can have so many bytes. */
const gatheredBytesMax: number = 128 * 1024 * 1024

export interface QueueGroup {
  place: 'own' | 'mixed' | 'gathered'
  /** Each message counts once. */
  bytes: number
  members: Member[]
}

interface Member {
  bytes: number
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
  /** Counts a message for a queue. For each further queue of the same message, `earlier` is the last result. */
  count(queue: number, bytes: number, earlier: QueueGroup | undefined): QueueGroup {
    const member = this.memberOf(queue)
    member.bytes += bytes
    if (earlier === undefined) member.group.bytes += bytes
    else if (earlier !== member.group) merge(earlier, member.group)
    return member.group
  }

  /** To be called when all messages are counted. */
  decide(): void {
    for (const group of this.groups()) this.separateSmallMembers(group)
    const groups = this.groups().sort((one, other) => one.bytes - other.bytes)
    const large = groups.filter(
      ({ bytes, members }) => members.length === 1 && bytes >= ownSegmentBytes,
    )
    for (const group of large.slice(-ownSegmentsMax)) group.place = 'own'
    const others = groups.filter(({ place }) => place !== 'own')
    const total = bytesOf(others)
    for (const group of others) {
      if (
        group.bytes * readFactorMax >= total ||
        this.gatheredBytes + group.bytes > gatheredBytesMax
      )
        return
      group.place = 'gathered'
      this.gatheredBytes += group.bytes
    }
  }

  groupOf(queue: number): QueueGroup {
    return this.memberOf(queue).group
  }

  private separateSmallMembers(group: QueueGroup): void {
    if (group.bytes < ownSegmentBytes) return
    const small = group.members.filter(({ bytes }) => bytes * readFactorMax < group.bytes)
    if (small.length === 0 || bytesOf(small) > copyFactorMax * group.bytes) return
    this.hasCopies = true
    for (const member of small)
      member.group = { place: 'mixed', bytes: member.bytes, members: [member] }
    group.members = group.members.filter((member) => member.group === group)
    group.bytes = Math.min(group.bytes, bytesOf(group.members))
  }

  private groups(): QueueGroup[] {
    return [...new Set(Array.from(this.members.values(), ({ group }) => group))]
  }

  private memberOf(queue: number): Member {
    let member = this.members.get(queue)
    if (member === undefined) {
      member = { bytes: 0, group: { place: 'mixed', bytes: 0, members: [] } }
      member.group.members.push(member)
      this.members.set(queue, member)
    }
    return member
  }
}

function merge(one: QueueGroup, other: QueueGroup): void {
  const [larger, smaller] = one.members.length >= other.members.length ? [one, other] : [other, one]
  larger.bytes += smaller.bytes
  for (const member of smaller.members) {
    member.group = larger
    larger.members.push(member)
  }
}

function bytesOf(all: readonly { readonly bytes: number }[]): number {
  return all.reduce((sum, { bytes }) => sum + bytes, 0)
}
