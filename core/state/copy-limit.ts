// The memory alarm stops publishers, but not dead letters and delayed messages. If those go to several queues each,
// they could fill the memory by themselves. Yet they must not simply stop, since consumers may get a backlog only that
// way. So they go on until the queues have a certain number of messages more in memory than when the alarm began.
//
// Nor does the alarm stop commits, the HTTP API, or publishes that were read already. These cannot wait, since their
// connections could then not close. So they are refused instead, but only if the node would soon run out of memory.

import { Alarm, NodeWord } from '../../shared/bus/link.ts'
import type { WriteLog } from '../../shared/log.ts'
import type { ExchangeRecord, QueueRecord, VhostRecord } from '../../shared/topology/records.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerOwner, TimerWheel } from '../time/timer-wheel.ts'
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

export class CopyLimit implements TimerOwner {
  private isReached = false
  private isCritical = false
  private readonly context: CopyLimitContext
  /** How many copies of messages all shards together may add during a memory alarm. */
  private readonly copiesMax: number
  /** Undefined while there is no alarm. */
  private holdsAtAlarm: number | undefined = undefined
  /** This shard's part of `NodeWord.alarmCopies`. */
  private added = 0
  private hasTimer = false
  private nextReportAt = 0

  constructor(context: CopyLimitContext, copiesMax: number) {
    this.context = context
    this.copiesMax = copiesMax
  }

  /** The shard calls this at the beginning of each turn. */
  look(): void {
    const { clock, messages, nodeWords: words, timers } = this.context
    const hasAlarm = (Atomics.load(words, NodeWord.alarms) & Alarm.memory) !== 0
    if (!hasAlarm && this.holdsAtAlarm === undefined) return
    this.holdsAtAlarm = hasAlarm ? (this.holdsAtAlarm ?? messages.holds) : undefined
    const change = messages.holds - (this.holdsAtAlarm ?? messages.holds) - this.added
    this.added += change
    const copies = Atomics.add(words, NodeWord.alarmCopies, change) + change
    this.isReached = hasAlarm && copies > this.copiesMax
    this.isCritical = this.isReached && Atomics.load(words, NodeWord.criticalMemory) !== 0
    if (!this.isReached || this.hasTimer) return
    this.hasTimer = true
    timers.add(clock.now + lookMs, this, 0)
  }

  /** Implements TimerOwner. The turn itself is all that is needed. */
  onTimer(): number {
    this.hasTimer = false
    return 1
  }

  /** Whether a dead letter or delayed message of `source` has to wait. */
  holdsBack({ kind, name, vhost }: QueueRecord | ExchangeRecord, to: Destinations): boolean {
    if (!this.isReached || !addsCopies(to)) return false
    const messages = kind === 'queue' ? 'dead letters' : 'delayed messages'
    const text = `its ${messages} go to several queues, so they wait until memory is free`
    this.warn(`${kind} '${name}': ${text}`, vhost)
    return true
  }

  // HOT: once per publish
  /** Whether a publish to these destinations has to be refused. */
  refuses(to: Destinations, vhost: VhostRecord): boolean {
    if (!this.isCritical || !addsCopies(to)) return false
    this.warn('memory is about to run out, so publishes to several queues are refused', vhost)
    return true
  }

  /** Whether messages may be able to go on that were held back when the topology had this version. */
  mayRelease(version: number): boolean {
    return !this.isReached || version !== this.context.topology.version
  }

  private warn(text: string, vhost: VhostRecord): void {
    const { clock, report } = this.context
    if (clock.now < this.nextReportAt) return
    this.nextReportAt = clock.now + reportMs
    report('warn', text, { code: 'memory_alarm', vhost: vhost.name })
  }
}

/** It is not known yet how many queues are behind a deduplicating exchange. */
function addsCopies({ late, local, remote }: Destinations): boolean {
  const targets = remote.reduce((sum, { queues }) => sum + queues.length, local.length)
  return targets > 1 || late.length > 0
}
