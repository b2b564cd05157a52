// Remembers which limits have refused something lately, so that operators can be told.

import type { Limit, LimitRefusals } from '../../../shared/limit-names.ts'
import { limitKey } from '../../../shared/limit-names.ts'
import { RecentMap } from './recent-map.ts'

const limitsMax = 1000
/** A limit that has refused nothing for so long is forgotten. */
const pauseMs = 10 * 60_000

/** `now` is in milliseconds since 1970. */
export class RefusingLimits {
  private readonly byKey: RecentMap<LimitRefusals> = new RecentMap(limitsMax)

  add(limit: Limit, now: number): void {
    const key = limitKey(limit)
    const known = this.byKey.get(key)
    const { count, firstAt } = known && isRecent(known, now) ? known : { count: 0, firstAt: now }
    this.byKey.set(key, { ...limit, count: count + 1, firstAt, lastAt: now })
  }

  list(now: number): LimitRefusals[] {
    return [...this.byKey.values()].filter((each) => isRecent(each, now))
  }
}

function isRecent({ lastAt }: LimitRefusals, now: number): boolean {
  return now - lastAt < pauseMs
}
