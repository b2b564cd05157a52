// Three members share a feed, while they are killed, stopped, cut off and replaced, and the streams fail. The
// same seed gives the same run.

import type { Leader } from '../../../core/cluster/rules/leader.ts'
import type { Member, MemberParts } from '../../../core/cluster/rules/member.ts'
import type { FeedBlock } from '../../../core/store/format/feed-record.ts'
import { Random } from '../random.ts'
import { groupOf, Ledger } from './ledger.ts'
import { MemoryFeeds, salt } from './memory-feed.ts'
import { MemoryLog } from './memory-log.ts'
import { SimProcess, VirtualTime } from './virtual-time.ts'

/** The rules that are judged: those of core/cluster/rules/, or a broken copy of them. */
export interface Rules {
  readonly Member: new (parts: MemberParts) => Member
}

export interface FeedRun {
  readonly blocks: number
  readonly confirms: number
  readonly violations: readonly string[]
}

/** How long members may take to agree when nothing fails any more. */
const quietMs = 30_000

/** How often each fault happens. */
const faults = {
  takeover: 4,
  duel: 3,
  stop: 6,
  kill: 5,
  losePower: 3,
  cutOff: 4,
  silence: 4,
  silenceOfBoth: 1,
  fullDisk: 2,
  longAbsence: 1,
  move: 3,
} as const

interface Running {
  readonly process: SimProcess
  readonly member: Member
  leader: Leader | undefined
  /** Groups that were added since the member leads, and not confirmed. */
  pending: number[]
}

class FeedSimulation {
  private readonly rules: Rules
  private readonly random: Random
  private readonly time = new VirtualTime()
  private readonly feeds: MemoryFeeds
  private readonly ledger = new Ledger()
  private readonly logs = new Map<number, MemoryLog>()
  private readonly running = new Map<number, Running>()
  private members = [1, 2, 3]
  private groups = 0
  /** The latest one in which somebody leads. */
  private epoch = 0

  constructor(seed: number, rules: Rules) {
    this.rules = rules
    this.random = new Random(seed)
    this.feeds = new MemoryFeeds(this.time, this.random)
    this.feeds.faults = this.random.pick([0, 10, 50]) ?? 0
    for (const each of this.members) this.add(each)
  }

  async run(): Promise<FeedRun> {
    const count = this.random.between(5, 20)
    for (let i = 0; i < count && this.ledger.violations.length === 0; i++) {
      await this.work(this.random.between(20, 600))
      this.fail(this.random.weighted(faults))
    }
    if (this.ledger.violations.length === 0) await this.settle()
    for (const { member } of this.running.values()) member.stop()
    const { blocks, confirms, violations } = this.ledger
    return { blocks, confirms, violations }
  }

  private log(member: number): MemoryLog {
    return this.logs.get(member) as MemoryLog
  }

  /** A new member begins with a snapshot. */
  private add(number: number, snapshot: readonly FeedBlock[] = []): void {
    const log = new MemoryLog((block, index) => this.ledger.onWrite(block, index))
    log.blocks = [...snapshot]
    log.sync()
    this.logs.set(number, log)
    this.start(number)
  }

  /** The first call adds a member, and the next one takes another away. */
  private move(victim: number): void {
    if (this.members.length === 3) {
      const number = this.logs.size + 1
      const logs = this.members.map((each) => this.log(each).blocks)
      this.members = [...this.members, number]
      this.add(number, logs.sort((a, b) => b.length - a.length)[0])
    } else {
      this.members = this.members.filter((each) => each !== victim)
      this.kill(victim, 0)
    }
  }

  private start(number: number): void {
    if (!this.members.includes(number)) return
    const process = new SimProcess(this.time)
    const log = this.log(number)
    const member = new this.rules.Member({
      number,
      members: () => this.members,
      feed: this.feeds.of(number, process),
      log,
      // A run lasts only seconds, and its faults should meet many purges.
      syncsPerPurge: 1,
      salt,
      pause: (ms) => process.pause(ms),
      random: () => this.random.next() | 0,
      onLead: (leader) => {
        running.leader = leader
        this.epoch = Math.max(this.epoch, leader.lead.epoch)
        running.pending = []
        this.ledger.checkConfirmed(log.blocks.length, leader.lead.epoch)
      },
      onDeposed: () => {
        running.leader = undefined
      },
      onCommitted: (groups) => {
        const epoch = running.leader?.lead.epoch ?? 0
        for (const group of running.pending.splice(0, groups)) this.ledger.onConfirmed(group, epoch)
      },
      onLeftBehind: () => this.ledger.violations.push(`member ${number} is left behind`),
      onFeedLost: () => this.ledger.violations.push(`member ${number} takes the feed for lost`),
    })
    const running: Running = { process, member, leader: undefined, pending: [] }
    this.running.set(number, running)
    this.feeds.ears.set(number, {
      process,
      onOffer: (block) => member.onOffer(block),
      onNotice: (notice) => member.onNotice(notice),
    })
  }

  private kill(member: number, absence: number): void {
    const { process } = this.running.get(member) as Running
    if (!process.isAlive) return
    process.isAlive = false
    this.running.delete(member)
    this.feeds.ears.delete(member)
    this.time.after(absence, () => this.start(member))
  }

  /** Leaders add groups for a while, and if nobody leads, somebody tries to. */
  private async work(ms: number): Promise<void> {
    const end = this.time.now + ms
    while (this.time.now < end) {
      const leaders = [...this.running.values()].filter(({ leader }) => leader !== undefined)
      if (leaders.length === 0) void this.random.pick([...this.running.values()])?.member.lead()
      for (const { leader, pending } of leaders) {
        for (let count = this.random.below(6); count > 0; count--) {
          this.groups++
          pending.push(this.groups)
          leader?.add(groupOf(this.groups))
        }
      }
      await this.time.pass(leaders.length === 0 ? 50 : this.random.between(1, 20))
    }
  }

  private fail(fault: keyof typeof faults): void {
    const { random } = this
    const all = [...this.running.entries()]
    const leaders = all.filter(([, { leader }]) => leader !== undefined)
    const [victim, running] =
      random.pick(random.chance(0.6) && leaders.length > 0 ? leaders : all) ?? []
    if (victim === undefined || running === undefined) return
    if (fault === 'takeover') void running.member.lead()
    else if (fault === 'move') this.move(victim)
    else if (fault === 'duel') for (const [, { member }] of all) void member.lead()
    else if (fault === 'stop') running.process.stop(random.between(10, 2000))
    else if (fault === 'kill') this.kill(victim, random.between(1, 500))
    else if (fault === 'longAbsence') this.kill(victim, random.between(2000, 10_000))
    else if (fault === 'cutOff') {
      this.feeds.cutOff.add(victim)
      this.time.after(random.between(10, 3000), () => this.feeds.cutOff.delete(victim))
    } else if (fault === 'fullDisk') {
      this.log(victim).isFull = true
      this.time.after(random.between(10, 1000), () => {
        this.log(victim).isFull = false
      })
    } else if (fault === 'losePower') {
      this.kill(victim, random.between(1, 500))
      this.log(victim).losePower((unsynced) => random.below(unsynced + 1))
    } else {
      for (const stream of this.feeds.streams) {
        if (fault === 'silence' && random.chance(0.5)) continue
        stream.silentTo = this.time.now + random.between(50, 9000)
      }
    }
    // The others do not wait for long when the leader is silent.
    if (random.chance(0.5)) void random.pick([...this.running.values()])?.member.lead()
  }

  /** Nothing fails any more: the members must come to have the same log, with all in it. */
  private async settle(): Promise<void> {
    this.feeds.faults = 0
    const end = this.time.now + quietMs
    while (this.time.now < end && !this.isQuiet()) await this.calm(200)
    if (!this.isQuiet()) {
      const lengths = this.members.map((each) => this.log(each).blocks.length)
      this.ledger.violations.push(`members never agree: they have ${lengths} blocks`)
    }
    for (const each of this.members) await this.handOver(each)
    this.ledger.checkConfirmed(this.ledger.blocks, Number.POSITIVE_INFINITY)
    this.ledger.checkWhole()
  }

  /** Any member can take the lead, also again, and from one that has nothing to send. */
  private async handOver(member: number): Promise<void> {
    const end = this.time.now + quietMs
    const leads = (): boolean => this.running.get(member)?.leader?.lead.epoch === this.epoch
    while (this.time.now < end && !leads()) {
      void this.running.get(member)?.member.lead()
      await this.time.pass(50)
    }
    if (!leads()) this.ledger.violations.push(`member ${member} cannot take the lead`)
  }

  private async calm(ms: number): Promise<void> {
    const leads = [...this.running.values()].some(({ leader }) => leader !== undefined)
    if (!leads) void this.random.pick([...this.running.values()])?.member.lead()
    await this.time.pass(ms)
  }

  private isQuiet(): boolean {
    const leader = [...this.running.values()].find((each) => each.leader !== undefined)
    return (
      leader?.pending.length === 0 &&
      this.running.size === this.members.length &&
      this.members.every((each) => this.log(each).blocks.length === this.ledger.blocks)
    )
  }
}

export function runFeed(seed: number, rules: Rules): Promise<FeedRun> {
  return new FeedSimulation(seed, rules).run()
}
