// What the user who is logged in may do, by their tags. What one may not do is not shown.

import { session } from './client.ts'

type Access = 'policymaker' | 'monitoring' | 'administrator'

/** As the API asks for it: administrators may do everything. */
export function may(access: Access): boolean {
  const tags = session.value?.user.tags ?? []
  return tags.includes('administrator') || tags.includes(access)
}

/** Shovels, federation and bridges are shown to those who monitor them or define them. */
export function seesLinks(): boolean {
  return may('monitoring') || may('policymaker')
}
