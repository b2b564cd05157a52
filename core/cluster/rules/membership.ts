// What a node concludes from the pings of the others: who leads, whether it should take over, and whether it
// still has the lease to serve clients. A wrong conclusion loses no data, which the fences see to (fence.ts).

import type { ProcessFacts } from '../../../shared/cluster.ts'
import { majorityOf } from '../../../shared/cluster.ts'
import type { NodeFacts as DirectoryFacts } from '../../store/files/node-directory.ts'
import { feedStart, isBefore, isSame } from '../../store/format/feed-record.ts'
import type { ReplicaHistory } from './epoch-ends.ts'
import type { MemberList } from './member-list.ts'

/** What a node says of itself in each ping, and in each answer to one. There is one for each group of shards. */
export interface NodeStatus extends NodeFacts, GroupStatus {}

/** The content of `node.json` among the files of the registry's group. The first leader writes it. */
export interface ClusterFacts extends DirectoryFacts {
  readonly clusterId: string
  /** `cluster.leaders`. */
  readonly groups: number
}

/** The part that is the same for all groups. */
export interface NodeFacts {
  readonly name: string
  readonly members: MemberList
  /** Undefined as long as it has no data. */
  readonly cluster: ClusterFacts | undefined
  /** `cluster.replicas`, if that is set. */
  readonly askedReplicas: number | undefined
  /** Why it can lead no group at all. */
  readonly nodeProblem: string | undefined
  readonly drained: boolean
  /** See ClusterMember. */
  readonly isFavoured: boolean
  /** Its own listeners take clients. */
  readonly inService: boolean
  /** How many of its gateways do. A new leader waits for their clients. */
  readonly gateways: number
  /** For how long it waits for a silent leader. It differs between nodes while the setting is being changed. */
  readonly timeoutMs: number
  /** Its nats-server has what is committed. */
  readonly isServerCurrent: boolean
  /** It has less free space than its `disk_free_limit`. */
  readonly isDiskLow: boolean
  readonly diskShortage: number
  readonly isMemoryHigh: boolean
  readonly isStopping: boolean
  /** How many groups it leads, or is about to. */
  readonly leads: number
  /** The nodes that it hears, but cannot connect to. */
  readonly unreachable: readonly string[]
  /** The nodes that it hears, but to whose nats-server its own has no route. */
  readonly unrouted: readonly string[]
  readonly process: ProcessFacts
}

export interface GroupStatus extends ReplicaHistory {
  /** The epoch in which it leads or is about to; 0 for a follower. */
  readonly epoch: number
  /** It leads, and its broker takes clients. */
  readonly serving: boolean
  /** The node that it takes for the leader. */
  readonly leader: string | undefined
  /** The node to which it hands over the lead, or has just done so. */
  readonly successor: string | undefined
  /** It has started the threads of a broker, in order to succeed the leader. */
  readonly isPrepared: boolean
  /** It keeps the threads of a broker ready. */
  readonly hasStandby: boolean
  /** Why it cannot lead. */
  readonly problem: string | undefined
  /** Its replica has no data. */
  readonly isEmpty: boolean
}

/** All that a node has to say of a group that it does not hold is whom it takes for the leader. */
export type GroupReport = Partial<GroupStatus> & Pick<GroupStatus, 'leader'>

/** What a report leaves out. */
export const withoutReplica: Omit<GroupStatus, 'leader'> = {
  epoch: 0,
  serving: false,
  successor: undefined,
  isPrepared: false,
  hasStandby: false,
  problem: undefined,
  position: feedStart,
  epochEnds: [],
  isEmpty: true,
}

interface Peer {
  status: NodeStatus
  heardAt: number
  /** Since when it is heard only by its own pings, and answers none of this node. */
  unansweredSince: number
  /** When the last ping was sent whose answer named this node as the leader. */
  grantedAt: number
}

/** The second best node waits this long for the best one to take over, and so on. */
const turnMs = 400
/** At a start, a node waits this long with a further group, since one that leads fewer may be about to get ready. */
const spreadMs = 3000
/** A broken connection for pings is given up after one timeout, and the next one may take as long to answer. */
const unansweredTimeouts = 3
/** A node that lacks more blocks is behind. A status is up to one ping old, in which a busy leader commits some hundred. */
export const lagMax = 1000

/** The part of a node's status that must not wait for the next ping, or for the next regular look at it. */
export function newsOf(node: NodeFacts, groups: readonly GroupReport[]): string {
  const { drained, inService, gateways, isStopping } = node
  const ofGroups = groups.map(({ epoch, serving, leader, successor, isPrepared, problem }) => [
    epoch,
    serving,
    leader,
    successor,
    isPrepared,
    problem,
  ])
  return [drained, inService, gateways, isStopping, ofGroups].join()
}

export class Membership {
  private readonly name: string
  private members: readonly string[]
  /** The members with a replica of the group. Only they lead it, and only their votes count for that. */
  private holders: readonly string[]
  private readonly timeoutMs: number
  private readonly peers: Map<string, Peer> = new Map()
  private leaderlessSince: number | undefined

  constructor(name: string, members: readonly string[], timeoutMs: number) {
    this.name = name
    this.members = members
    this.holders = members
    this.timeoutMs = timeoutMs
  }

  private get majority(): number {
    return majorityOf(this.members)
  }

  get isHolder(): boolean {
    return this.holders.includes(this.name)
  }

  setMembers(members: readonly string[], holders: readonly string[] = members): void {
    this.members = members
    this.holders = holders
    for (const name of this.peers.keys()) if (!members.includes(name)) this.forget(name)
  }

  /** `sentAt` is given for an answer: it is the time at which this node has sent the ping. */
  hear(status: NodeStatus, now: number, sentAt?: number): void {
    if (!this.members.includes(status.name)) return
    const peer = this.peers.get(status.name)
    const before = peer?.grantedAt ?? Number.NEGATIVE_INFINITY
    const grantedAt = status.leader === this.name ? (sentAt ?? before) : Number.NEGATIVE_INFINITY
    const wasHeard = peer !== undefined && now - peer.heardAt < this.timeoutMs
    const unansweredSince = wasHeard && sentAt === undefined ? peer.unansweredSince : now
    this.peers.set(status.name, { status, heardAt: now, unansweredSince, grantedAt })
  }

  /** The process of a node is known to have ended, so nobody has to wait for its lease. */
  forget(name: string): void {
    this.peers.delete(name)
  }

  /** The other nodes that were heard within the timeout. */
  alive(now: number): NodeStatus[] {
    const heard: NodeStatus[] = []
    for (const { heardAt, status } of this.peers.values())
      if (now - heardAt < this.timeoutMs) heard.push(status)
    return heard
  }

  /** The other holders that were heard within the timeout. */
  aliveHolders(now: number): NodeStatus[] {
    return this.alive(now).filter(({ name }) => this.holders.includes(name))
  }

  /** Whether enough of its holders are up for the group to have a leader. */
  hasHolderMajority(now: number): boolean {
    return this.aliveHolders(now).length + Number(this.isHolder) >= majorityOf(this.holders)
  }

  /** The holder that keeps a standby for `leader`: the next by name that could lead, so each node gets about one. */
  heirOf(leader: NodeStatus, own: NodeStatus, now: number): string | undefined {
    const names = [own, ...this.aliveHolders(now)]
      .filter(({ name, problem, drained }) => name !== leader.name && !problem && !drained)
      .map(({ name }) => name)
      .sort()
    return names.find((name) => name > leader.name) ?? names[0]
  }

  /** The nodes that are heard, but cannot be connected to, as when a firewall closes their port. */
  unreachable(now: number): string[] {
    const names = this.alive(now).map(({ name }) => name)
    return names.filter((name) => {
      const { heardAt, unansweredSince } = this.peers.get(name) as Peer
      return heardAt - unansweredSince > unansweredTimeouts * this.timeoutMs
    })
  }

  /** Whether a majority cannot connect to this node. It could lead, but would serve only its own clients. */
  isUnreachable(now: number): boolean {
    const others = this.alive(now).filter(({ unreachable }) => unreachable.includes(this.name))
    return others.length >= this.majority
  }

  hasMajority(now: number): boolean {
    return this.alive(now).length + 1 >= this.majority
  }

  /** A takeover may need the vote of the most patient node. */
  longestTimeoutMs(now: number): number {
    return Math.max(this.timeoutMs, ...this.alive(now).map(({ timeoutMs }) => timeoutMs))
  }

  /** Whether a majority has the data of this cluster. Empty nodes count as long as no node has other data. */
  isMajorityOf(clusterId: string, now: number): boolean {
    const ids = this.alive(now).flatMap(({ cluster }) => cluster?.clusterId ?? [])
    const same = ids.filter((id) => id === clusterId).length
    return same === ids.length ? this.hasMajority(now) : same + 1 >= this.majority
  }

  /** The other node that leads, or is about to, in a later epoch than `epoch`. */
  leaderAfter(epoch: number, now: number): NodeStatus | undefined {
    const later = this.alive(now).filter((status) => status.epoch > epoch)
    return later.sort((a, b) => b.epoch - a.epoch)[0]
  }

  /**
   * Whether a majority of the holders has lately named this node as the leader. Each of them supports no takeover until the
   * timeout after it got the ping. The lease counts from when the ping was sent, so it ends before that.
   */
  hasLease(now: number): boolean {
    let grants = 0
    for (const name of this.holders) {
      const peer = this.peers.get(name)
      if (name === this.name || (peer && now - peer.grantedAt < peer.status.timeoutMs)) grants++
    }
    return grants >= majorityOf(this.holders)
  }

  /** Whether `leader` has been silent for half of the timeout, and this node would be the first to take over. */
  expectsToSucceed(leader: NodeStatus, own: NodeStatus, now: number): boolean {
    const heard = this.aliveHolders(now + this.timeoutMs / 2)
    if (heard.includes(leader) || heard.length + 1 < majorityOf(this.holders)) return false
    return own.problem === undefined && this.countBetter(heard, own, leader.successor) === 0
  }

  /** Whether this node should take over now: a majority of the holders hears no leader, and better ones had their turn. */
  shouldLead(own: NodeStatus, now: number): boolean {
    const others = this.aliveHolders(now)
    const voters = others.filter(({ leader }) => leader === undefined)
    if (
      own.leader !== undefined ||
      own.problem !== undefined ||
      !this.isHolder ||
      voters.length + 1 < majorityOf(this.holders)
    ) {
      this.leaderlessSince = undefined
      return false
    }
    // A node with an empty disk must not begin the group anew if any other may have its data.
    const empty = voters.filter(({ isEmpty }) => isEmpty)
    if (own.isEmpty && empty.length + 1 < this.holders.length) return false
    this.leaderlessSince ??= now
    // A better node may not have said yet that it misses the leader too.
    const chosen = [own, ...others].find(({ successor }) => successor)?.successor
    const better = this.countBetter(others, own, chosen)
    const loads = others.filter(({ drained }) => !drained).map(leadsOf)
    const isAnyUnheard = others.length + 1 < this.holders.length
    const leadsMore = leadsOf(own) > (isAnyUnheard ? 0 : Math.min(...loads))
    const waitsAtStart = leadsMore && !own.inService && chosen !== own.name
    return now - this.leaderlessSince >= (waitsAtStart ? spreadMs : better * turnMs)
  }

  private countBetter(
    others: readonly NodeStatus[],
    own: NodeStatus,
    chosen: string | undefined,
  ): number {
    return others.filter((other) => !other.problem && this.isBetter(other, own, chosen)).length
  }

  private isBetter(one: NodeStatus, other: NodeStatus, chosen: string | undefined): boolean {
    if (one.name === chosen || other.name === chosen) return one.name === chosen
    if (one.drained !== other.drained) return other.drained
    const isLevel =
      one.position.epoch === other.position.epoch &&
      Math.abs(one.position.number - other.position.number) <= lagMax
    if (isLevel && one.hasStandby !== other.hasStandby) return one.hasStandby
    if (isLevel && leadsOf(one) !== leadsOf(other)) return leadsOf(one) < leadsOf(other)
    if (!isSame(one.position, other.position)) return isBefore(other.position, one.position)
    return this.holders.indexOf(one.name) < this.holders.indexOf(other.name)
  }
}

function leadsOf({ leads = 0 }: NodeStatus): number {
  return leads
}
