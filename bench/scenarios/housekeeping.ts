/** For how long the publishers of other queues wait while half a gigabyte is written or removed. */

import type { Chore } from '../load/housekeeping.ts'
import {
  deleteStream,
  growBacklog,
  longestConfirmBeside,
  purgeQueue,
} from '../load/housekeeping.ts'
import type { Scenario } from './scenario.ts'
import { cost } from './scenario.ts'

export const housekeepingScenarios: readonly Scenario[] = [
  housekeeping('housekeeping-backlog', 'a queue grows to 500 MB', growBacklog),
  housekeeping('housekeeping-purge', 'a queue of 500 MB is purged', purgeQueue),
  housekeeping('housekeeping-stream', 'a stream of 500 MB is deleted', deleteStream),
]

function housekeeping(name: string, title: string, chore: Chore): Scenario {
  return {
    name,
    metrics: [cost('longest', `${title}: longest confirm of others`, 'us')],
    run: async ({ url }) => ({ longest: 1000 * (await longestConfirmBeside(chore, url(), name)) }),
  }
}
