// The messages that wait in a queue, as the queue uses them: one list (ready-list.ts), or one for
// each priority (priority-list.ts).

import type { MessageTable } from '../message/message-table.ts'

/**
 * The position of a message is its number in the queue. It keeps that for life, also when a
 * consumer gives it back.
 */
export interface WaitingList {
  /** The message that `take` has taken last. `takenReturned`: it may have been delivered before. */
  readonly takenRow: number
  readonly takenPosition: number
  readonly takenReturned: boolean
  /** Size of the body that `remove` has found on disk only; may be an estimate. */
  readonly removedBytes: number

  size(): number
  isEmpty(): boolean
  /** Adds a new message at the end of a priority level; returns its position. */
  push(row: number, level: number): number
  /** Gives a position to a new message that is delivered at once. No message may be waiting. */
  pass(level: number): number
  /** Gives a position to a new message that dies at once. Others may be waiting. */
  skip(level: number): number
  /** Puts a message that was taken back in its place. */
  giveBack(row: number, position: number): void
  /** The priority level whose next messages should be read from disk now; -1: none. */
  levelToRead(): number
  /** Takes the first message and sets the `taken` fields. False when there is none in memory. */
  take(): boolean
  /** The row that `take` would take; -1: there is none, or it has to be read from disk first. */
  first(): number
  /** The position of the first message. */
  firstPosition(): number
  /** When the oldest message came (see MessageTable.arrivedAt); 0: there is none, or nobody knows. */
  oldestArrival(messages: MessageTable): number
  /**
   * Removes the message at `position`. Returns its row, `removedOnDisk`, or `notThere`; messages
   * that consumers gave back are left to the methods below. `logged`: the log has the
   * message, and it is not settled.
   */
  remove(position: number, logged: boolean): number
  /** How many of the waiting messages were given back by consumers. */
  returnedCount(): number
  /** Removes the returned message at `position`. Returns its row, or `notThere`. */
  removeReturnedAt(position: number): number
  /** Removes those of the returned messages for which `go` returns true. */
  removeReturned(go: (row: number, position: number) => boolean): void
  /**
   * Visits messages in memory from position `from` on, in no order. It may visit more than `most`,
   * but the first `most` are among them.
   */
  each(from: number, most: number, onMessage: (row: number, position: number) => void): void
  /**
   * Size of the bodies of all messages together; for those on disk only an estimate, after a
   * restart.
   */
  bytes(messages: MessageTable): number
  /** By how much `bytes` may be too high. */
  doubtfulBytes(): number
}

/** What `remove` returns when there is no row. */
export const removedOnDisk = -1
export const notThere = -2
