// Why data is not given another number of shards. A start makes do with what it can read, but resharding removes the
// old files, and with them whatever it has passed over.

import type { Findings } from '../recovery/directory-check.ts'

export function refuseDamage(what: string): never {
  throw new Error(`the data is damaged (${what}): \`warren check-data\` lists all damage`)
}

export function refuseUnknown(what: string): never {
  throw new Error(`${what}, which this version of Warren does not know`)
}

export const refusingFindings: Findings = {
  note: () => {},
  problem: refuseDamage,
  missing: refuseDamage,
}
