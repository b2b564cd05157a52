// Finds the entry of a user by `auth_ldap.dn_lookup_attribute`, and in other ways if that finds none.

import type { DirectoryConnection } from './directory-connection.ts'
import { userVariables } from './variables.ts'

export interface UserSearch {
  readonly base: string
  readonly attribute: string
  /** What `name` may be taken for if no entry has it in the attribute. */
  readonly fallback: 'dn' | 'domain name' | undefined
}

/** The DN of the one entry that `name` stands for; undefined if there is none, or several. */
export async function searchUser(
  directory: DirectoryConnection,
  { attribute, base, fallback }: UserSearch,
  name: string,
): Promise<string | undefined> {
  let found = await directory.find(base, 'sub', attribute, [name])
  if (found === undefined)
    throw new Error(`auth_ldap.dn_lookup_base '${base}' is missing, or may not be read`)
  if (found.length === 0 && fallback === 'dn') found = [(await directory.lookUp(name)) ?? '']
  if (found.length === 0 && fallback === 'domain name')
    found = await findByDomainName(directory, base, name)
  // An empty DN would make the bind an anonymous one.
  return found.length === 1 && found[0] !== '' ? found[0] : undefined
}

/** The entries of Active Directory that are called `DOMAIN\user` or `user@domain`. */
async function findByDomainName(
  directory: DirectoryConnection,
  base: string,
  name: string,
): Promise<string[]> {
  const find = async (attribute: string, value: string): Promise<string[]> =>
    (await directory.find(base, 'sub', attribute, [value])) ?? []
  const { ad_user: user } = userVariables(name)
  if (user === undefined) return name.includes('@') ? find('userPrincipalName', name) : []
  // Other domains of the forest can have the same account name, and no search can filter by domain.
  const found: string[] = []
  for (const dn of await find('sAMAccountName', user)) {
    const [qualified] = (await directory.read(dn, 'msDS-PrincipalName')) ?? []
    if (qualified?.toLowerCase() === name.toLowerCase()) found.push(dn)
  }
  return found
}
