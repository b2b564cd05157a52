// Evens out how many groups the nodes lead, as after a node has come back or replicas have moved.

import type { ClusterMember, LeaderMove } from '../../../shared/cluster.ts'
import { leaderMoves } from '../../../shared/cluster.ts'
import { ConditionTimer } from './condition-timer.ts'

/** A node that has just come back may fail again, and each move is a short pause for the clients of a group. */
const quietMs = 30_000
/** A hand-over takes at most so long to show. */
const moveMs = 7000

export class LeaderSpread {
  private readonly uneven: ConditionTimer = new ConditionTimer(moveMs)
  private last: { readonly move: LeaderMove; readonly at: number } | undefined
  private isAsked = false

  /** An operator waits for it, so it is done at once. */
  ask(): void {
    this.isAsked = true
  }

  /** Returns the hand-over that is due, if any. */
  look(members: readonly ClusterMember[], now: number): LeaderMove | undefined {
    const { last } = this
    const successor = members.find(({ name }) => name === last?.move.to)
    if (last && now - last.at < moveMs && !successor?.groups?.includes(last.move.group))
      return undefined
    const isResizing = members.some(({ resizing }) => resizing !== undefined)
    this.isAsked ||= isResizing
    const isHeld = isResizing || members.some(({ isFavoured }) => isFavoured)
    const [move] = isHeld ? [] : leaderMoves(members)
    const unevenMs = this.uneven.observe(move !== undefined, now)
    if (move === undefined) {
      // A node that lags for a moment may still get a group.
      this.isAsked &&= isHeld || members.some(({ role, problem }) => role !== 'down' && problem)
    } else if (this.isAsked || unevenMs >= quietMs) {
      this.isAsked = true
      this.last = { move, at: now }
      return move
    }
    return undefined
  }
}
