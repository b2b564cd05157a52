// Makes the table of verbs in README.md. `npm run docs` updates it.

import { insertBetween } from '../node/config/render-docs.ts'
import { shortNames } from './help.ts'
import { toolOf } from './tools.ts'
import type { VerbGroup } from './verbs.ts'
import { groupsOf } from './verbs.ts'

/** The table is between these lines of README.md. */
const readmeMarkers = { start: '<!-- verbs:start -->', end: '<!-- verbs:end -->' }

/** Returns `page` with the current table, or undefined if it has no markers. */
export function insertVerbs(page: string): string | undefined {
  return insertBetween(page, readmeMarkers, () =>
    ['| | Verbs |', '| --- | --- |', ...groupsOf(toolOf('warren')).map(row)].join('\n'),
  )
}

function row({ title, verbs }: VerbGroup): string {
  return `| ${title} | ${shortNames(verbs)
    .map((name) => `\`${name.replaceAll('|', '\\|')}\``)
    .join(', ')} |`
}
