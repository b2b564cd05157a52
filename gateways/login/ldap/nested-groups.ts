// Finds the groups that a user is in, also through other groups. People in large companies are in
// hundreds, so one search asks about many of them, and several queries share what was found.

import type { DirectoryConnection, SearchScope } from './directory-connection.ts'

/** A search with more conditions saves little time, and could exceed what a server takes. */
const membersPerSearch = 50

interface Progress {
  /** The DNs of the groups, in small letters. */
  readonly found: Set<string>
  /** The entries whose own groups are not known yet. */
  readonly unsearched: string[]
}

export class NestedGroups {
  private readonly base: string
  private readonly userDn: string
  private readonly searches: Map<string, Progress> = new Map()

  constructor(base: string, userDn: string) {
    this.base = base
    this.userDn = userDn
  }

  /** Searches only until `group` is found. Undefined if the base does not exist. */
  async has(
    directory: DirectoryConnection,
    group: string,
    scope: SearchScope,
    attribute: string,
  ): Promise<boolean | undefined> {
    const key = `${scope} ${attribute}`
    const progress = this.searches.get(key) ?? { found: new Set(), unsearched: [this.userDn] }
    this.searches.set(key, progress)
    const { found, unsearched } = progress
    while (!found.has(group.toLowerCase())) {
      const members = unsearched.slice(0, membersPerSearch)
      if (members.length === 0) return false
      const groups = await directory.find(this.base, scope, attribute, members)
      if (groups === undefined) return undefined
      // A search that fails is repeated on another connection, so its members are removed only now.
      unsearched.splice(0, members.length)
      for (const dn of groups) {
        if (!found.has(dn.toLowerCase())) unsearched.push(dn)
        found.add(dn.toLowerCase())
      }
    }
    return true
  }
}
