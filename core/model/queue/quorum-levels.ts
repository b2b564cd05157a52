// The levels of a quorum queue. Its priorities go from 0 to 31, and a message without one has 4.
//
// That default is level 0, so a queue that uses no priorities has a single list. Higher priorities follow
// it, and the four lower ones come last. The numbers are stored: earlier releases kept the priorities up
// to 4 in level 0 and all others in level 1, whose messages so count as 4 and 5.
//
// A quorum queue that becomes a classic one keeps the order of its levels, since they may have messages.

import { EntryFlag, priorityOf, priorityShift } from '../../../shared/bus/wire.ts'
import { scheduledLevel } from '../log/log.ts'

const priorityCount = 32
const priorityDefault = 4

/** Messages whose delivery time has come. As in RabbitMQ, they go before those of any priority. */
export const dueLevel = 32
const lastLevel = 255

/** The bits of a publish's flags that tell its priority, or that it has a delivery time. */
export const quorumFlags: number =
  (255 << priorityShift) | EntryFlag.zeroPriority | EntryFlag.deliveryTime

// HOT: once per publish to a bounded quorum queue
/** The level of a new message with these flags. */
export function quorumLevelOf(flags: number): number {
  const priority = Math.min(priorityOf(flags), priorityCount - 1)
  if (priority === 0 && (flags & EntryFlag.zeroPriority) === 0) return 0
  return (priority + priorityCount - priorityDefault) % priorityCount
}

/** The level of a message that goes behind the others. As in RabbitMQ, it loses a priority above the default. */
export function lastLevelOf(flags: number): number {
  return priorityOf(flags) > priorityDefault ? 0 : quorumLevelOf(flags)
}

/** The level of a priority in a classic queue that was a quorum queue. It leaves out those with a special rank. */
export function classicLevelOf(priority: number): number {
  const firstSpecial = priorityCount - priorityDefault
  if (priority < firstSpecial) return priority
  return Math.min(scheduledLevel + 1 + priority - firstSpecial, lastLevel)
}

/** The level that is delivered just before this one. The first of all stays what it is. */
export function quorumLevelAbove(level: number): number {
  const rank = quorumRankOf(level) + 1
  if (rank < priorityCount) return (rank + priorityCount - priorityDefault) % priorityCount
  return rank === scheduledLevel ? rank + 1 : Math.min(rank, lastLevel)
}

/** Of two levels, the one with the higher rank is delivered first. */
export function quorumRankOf(level: number): number {
  return level < priorityCount ? (level + priorityDefault) % priorityCount : level
}
