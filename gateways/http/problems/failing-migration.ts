// A part of a migration does not work, so messages wait on one of the brokers.

import { isUnderWay, migrationOf } from '../../../shared/links/migration.ts'
import { migrationProblems } from '../../../shared/links/status.ts'
import { askLinks } from '../link-status.ts'
import type { Problem } from './problem.ts'
import type { Watch } from './watch.ts'

/** The parts do not tell when they have failed. */
const firstSeen = new WeakMap<Watch, number>()

export async function findFailingMigration(watch: Watch): Promise<Problem[]> {
  const { api, now } = watch
  const isOn = isUnderWay(migrationOf(api.topology.globalParameters))
  const links = isOn ? await askLinks(api.host, { links: 'migration' }) : []
  const [first, ...others] = links.flatMap(migrationProblems)
  if (first === undefined) {
    firstSeen.delete(watch)
    return []
  }
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`
  return [
    {
      code: 'migration_failing',
      severity: 'warning',
      text: `The migration is held up, and messages wait: ${first.replace(/\.$/, '')}${more}.`,
      object: { type: 'link', kind: 'migration', name: 'migration' },
      since: firstSeen.getOrInsert(watch, now),
      remedy: { text: 'It keeps trying. Remove the cause; warren migrate status tells more.' },
      // The reason names hosts and users.
      withoutDetails: {
        text: 'The migration is held up, and messages wait.',
        remedy: { text: 'Ask an administrator, who can see why.' },
      },
    },
  ]
}
