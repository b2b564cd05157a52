// Finds the next range of ids before the current one is used up, which takes 8 months of 100 new queues a second.
//
// A new queue would inherit the messages that files still hold under its id, and a new vhost the retained messages.
// So every shard is asked which ids its files name, and the next range is the longest gap between those and the ids
// of all that is declared. Only ids of the current range are given out afterwards, so that gap stays free.
//
// The survey comes a million ids early. What was deleted before it is then long out of all rings and backlogs.

import type { IdRange } from '../../../shared/topology/id-range.ts'
import { longestFreeRange } from '../../../shared/topology/id-range.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { ShardState } from '../state/shard-state.ts'

const surveyAhead: number = 2 ** 20
/** More ids than the registry takes in one step. */
const stepIdsMax = 128
const retryMs = 1000

export interface IdRenewalParts {
  /** The registry's copy. */
  readonly topology: Topology
  readonly state: ShardState
  /** Shards know their files only when they have recovered, and that waits for the first declarations. */
  readonly canSurvey: () => boolean
  /** Asks all shards for the ids in their files. The answer is undefined if one cannot tell. */
  readonly survey: (done: (ids: readonly number[] | undefined) => void) => void
  readonly canStore: () => boolean
  /** Stores the range, and gives it to all shards. `done` is also called if the disk refuses. */
  readonly renew: (range: IdRange, done: (isRenewed: boolean) => void) => void
}

export class IdRenewal {
  private readonly parts: IdRenewalParts
  private next: IdRange | undefined = undefined
  private isBusy = false
  private retryAt = Number.NEGATIVE_INFINITY

  constructor(parts: IdRenewalParts) {
    this.parts = parts
  }

  /** Takes the next step that is due. False while declarations have to wait for a new range. */
  prepare(): boolean {
    const { idsLeft } = this.parts.topology
    if (idsLeft > surveyAhead) return true
    if (!this.isBusy && this.next === undefined) this.survey()
    if (idsLeft >= stepIdsMax) return true
    if (!this.isBusy && this.next !== undefined) this.renew(this.next)
    return !this.isBusy
  }

  private survey(): void {
    const { canSurvey, state, survey, topology } = this.parts
    if (!canSurvey() || state.clock.now < this.retryAt) return
    this.isBusy = true
    // A deletion that only the registry's copy has may still be undone.
    const declared = [...idsOf(topology), ...idsOf(state.topology)]
    const { lastId: last, idsLeft } = topology
    const recent = { after: Math.max(0, last - surveyAhead), last, end: last + idsLeft }
    survey((stored) => {
      this.isBusy = false
      if (stored === undefined) this.retryAt = state.clock.now + retryMs
      else this.next = longestFreeRange(declared.concat(stored), recent)
    })
  }

  private renew(range: IdRange): void {
    if (!this.parts.canStore()) return
    this.isBusy = true
    this.parts.renew(range, (isRenewed) => {
      this.isBusy = false
      if (isRenewed) this.next = undefined
    })
  }
}

function* idsOf({ queuesById, vhostsById }: Topology): Generator<number> {
  yield* queuesById.keys()
  // The default exchange has the id of its vhost.
  for (const { exchanges } of vhostsById.values()) for (const { id } of exchanges.values()) yield id
}
