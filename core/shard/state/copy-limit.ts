// The memory alarm stops publishers, but not dead letters and delayed messages. If those go to several queues each,
// they could fill the memory by themselves. Yet they must not simply stop, since consumers may get a backlog only that
// way. So they go on until the queues have a certain number of messages more in memory than when the alarm began, or
// until dead letters have added a certain number of bytes.
//
// Nor does the alarm stop commits, the HTTP API, or publishes that were read already. These cannot wait, since their
// connections could then not close. So they are refused instead, but only if the node would soon run out of memory.
//
// The disk alarm does not stop all this either. So the same is done to any message if the free space goes on falling.

import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import type { Refusal } from '../../../shared/errors.ts'
import type { WriteLog } from '../../../shared/log.ts'
import type { ExchangeRecord, QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { ShardClock } from '../../model/time/clock.ts'
import type { TimerOwner, TimerWheel } from '../../model/time/timer-wheel.ts'
import { noDiskSpace, noMemoryForCopies } from '../../model/topology/refusals.ts'
import type { Destinations } from './destinations.ts'

interface CopyLimitContext {
  readonly nodeWords: Int32Array
  readonly messages: MessageTable
  readonly clock: ShardClock
  readonly timers: TimerWheel
  readonly topology: { readonly version: number }
  readonly report: WriteLog
}

/** What has come of an attempt to send a dead letter or a delayed message. Unless it is handled, it still waits. */
export type Attempt = 'handled' | 'lacksRoom' | 'heldBack'

/** Consumers on other shards do not wake this one, so it looks again after so many milliseconds. */
const lookMs = 100
/** Thousands of queues may be held back at once, so the log names only one in so many milliseconds. */
const reportMs = 10_000
const shortages = {
  memory_alarm: {
    waitText: 'would be further copies of messages, so they wait until memory is free',
    refusalText: 'memory is about to run out, so publishes to several queues are refused',
  },
  disk_alarm: {
    waitText: 'could fill the disk, so they wait until more space is free',
    refusalText: 'the disks of the cluster are nearly full, so publishes are refused',
  },
} as const
/** Dead letters may add so many bytes for each copy that is allowed, which is about what such a copy takes. */
const bytesPerCopy = 100

export class CopyLimit implements TimerOwner {
  /** Goes up every `lookMs` while a limit is reached. */
  ticks = 0
  /** While this is false, `refusalOf` need not be asked. */
  mayRefuse = false
  private areCopiesReached = false
  private areBytesReached = false
  private isMemoryCritical = false
  private isDiskSevere = false
  private isDiskCritical = false
  private readonly context: CopyLimitContext
  /** How many copies of messages all shards together may add during a memory alarm. */
  private readonly copiesMax: number
  private readonly copies: AlarmGrowth
  private readonly kibibytes: AlarmGrowth
  private readonly deadKibibytes: AlarmGrowth
  private hadAlarm = false
  /** How often one of the limits has ceased to be reached. */
  private reliefs = 0
  private hasTimer = false
  private readonly nextReportAt = { wait: 0, refusal: 0 }

  constructor(context: CopyLimitContext, copiesMax: number) {
    this.context = context
    this.copiesMax = copiesMax
    this.copies = new AlarmGrowth(context.nodeWords, NodeWord.alarmCopies)
    this.kibibytes = new AlarmGrowth(context.nodeWords, NodeWord.alarmKibibytes)
    this.deadKibibytes = new AlarmGrowth(context.nodeWords, NodeWord.alarmDeadKibibytes)
  }

  /** Changes whenever messages that were held back may be able to go on. */
  get version(): number {
    return this.context.topology.version + this.reliefs
  }

  /** Something else has ended for which messages were held back. */
  relieve(): void {
    this.reliefs++
  }

  /** The shard calls this at the beginning of each turn. */
  look(): void {
    const { clock, nodeWords, timers } = this.context
    const alarms = Atomics.load(nodeWords, NodeWord.alarms)
    if (alarms === 0 && !this.hadAlarm) return
    this.hadAlarm = alarms !== 0
    this.lookAtMemory((alarms & Alarm.memory) !== 0)
    this.lookAtDisk((alarms & Alarm.disk) !== 0)
    this.mayRefuse = this.isDiskSevere || this.isMemoryCritical
    if (!(this.areCopiesReached || this.areBytesReached || this.isDiskCritical) || this.hasTimer)
      return
    this.hasTimer = true
    timers.add(clock.now + lookMs, this, 0)
  }

  private lookAtDisk(hasAlarm: boolean): void {
    const { nodeWords: words } = this.context
    const isCritical = hasAlarm && Atomics.load(words, NodeWord.criticalDisk) !== 0
    if (this.isDiskCritical && !isCritical) this.reliefs++
    this.isDiskCritical = isCritical
    this.isDiskSevere = hasAlarm && Atomics.load(words, NodeWord.severeDisk) !== 0
  }

  private lookAtMemory(hasAlarm: boolean): void {
    const { messages, nodeWords: words } = this.context
    const copies = this.copies.look(hasAlarm, messages.holds)
    // The first also grows by the last publishes, and the second by a backlog that only moves to another queue.
    const kibibytes = Math.min(
      this.kibibytes.look(hasAlarm, Math.floor(messages.bytes / 1024)),
      this.deadKibibytes.look(hasAlarm, Math.floor(messages.deadBytes / 1024)),
    )
    const areCopiesReached = hasAlarm && copies > this.copiesMax
    const areBytesReached = hasAlarm && kibibytes * 1024 > this.copiesMax * bytesPerCopy
    if ((this.areCopiesReached && !areCopiesReached) || (this.areBytesReached && !areBytesReached))
      this.reliefs++
    this.areCopiesReached = areCopiesReached
    this.areBytesReached = areBytesReached
    this.isMemoryCritical = areCopiesReached && Atomics.load(words, NodeWord.criticalMemory) !== 0
  }

  /** Implements TimerOwner. The turn that follows does the work. */
  onTimer(): number {
    this.ticks++
    this.hasTimer = false
    return 1
  }

  /** A dead letter gets bytes of its own, which adds to the memory if other queues still have the message in `row`. */
  holdsBackDeadLetter({ name, vhost }: QueueRecord, row: number, to: Destinations): boolean {
    const isHeld = this.areBytesReached
      ? this.context.messages.isShared(row) || addsCopies(to)
      : this.areCopiesReached && addsCopies(to)
    if (!isHeld && !this.isDiskCritical) return false
    this.warnOfWait(`queue '${name}': its dead letters`, vhost)
    return true
  }

  holdsBackDelayed({ name, vhost }: ExchangeRecord, to: Destinations): boolean {
    const isHeld = this.isDiskCritical || (this.areCopiesReached && addsCopies(to))
    if (isHeld) this.warnOfWait(`exchange '${name}': its delayed messages`, vhost)
    return isHeld
  }

  /** Why a publish to these destinations has to be refused, if it has to. */
  refusalOf(to: Destinations, vhost: VhostRecord): Refusal | undefined {
    if (this.refusesAll(vhost)) return noDiskSpace
    if (!this.isMemoryCritical || !addsCopies(to)) return undefined
    this.warn('refusal', shortages.memory_alarm.refusalText, 'memory_alarm', vhost)
    return noMemoryForCopies
  }

  /** Whether even a publish that adds no copies has to be refused. */
  refusesAll(vhost: VhostRecord): boolean {
    if (this.isDiskSevere)
      this.warn('refusal', shortages.disk_alarm.refusalText, 'disk_alarm', vhost)
    return this.isDiskSevere
  }

  private warnOfWait(subject: string, vhost: VhostRecord): void {
    const code = this.isDiskCritical ? 'disk_alarm' : 'memory_alarm'
    this.warn('wait', `${subject} ${shortages[code].waitText}`, code, vhost)
  }

  private warn(
    kind: 'wait' | 'refusal',
    text: string,
    code: keyof typeof shortages,
    vhost: VhostRecord,
  ): void {
    const { clock, report } = this.context
    if (clock.now < this.nextReportAt[kind]) return
    this.nextReportAt[kind] = clock.now + reportMs
    report('warn', text, { code, vhost: vhost.name })
  }
}

/** By how much an amount has grown on all shards together since the memory alarm began. */
class AlarmGrowth {
  private readonly words: Int32Array
  private readonly word: number
  /** Undefined while there is no alarm. */
  private atAlarm: number | undefined = undefined
  /** This shard's part of the shared word. */
  private added = 0

  constructor(words: Int32Array, word: number) {
    this.words = words
    this.word = word
  }

  /** Takes the amount that this shard has now, and returns the growth on all shards. */
  look(hasAlarm: boolean, amount: number): number {
    this.atAlarm = hasAlarm ? (this.atAlarm ?? amount) : undefined
    const change = amount - (this.atAlarm ?? amount) - this.added
    this.added += change
    return Atomics.add(this.words, this.word, change) + change
  }
}

/** It is not known yet how many queues are behind a deduplicating exchange. */
function addsCopies({ late, local, remote }: Destinations): boolean {
  const targets = remote.reduce((sum, { queues }) => sum + queues.length, local.length)
  return targets > 1 || late.length > 0
}
