// Finds changes of users that would leave no administrator who can log in.

import type { AdministratorGuard } from '../bus/command-conditions.ts'
import type { UserPasswords } from './passwords.ts'
import { hasExpired } from './passwords.ts'

export interface Account extends UserPasswords {
  readonly name: string
  readonly tags: readonly string[]
}

export interface AccountChange {
  readonly before: Account
  /** Undefined: the user is deleted. */
  readonly after: Account | undefined
  /** All users. The entry of the one who changes does not count. */
  readonly users: Iterable<Account>
}

/** Says why the change would lock everybody out; undefined: it would not. */
export function lockoutBy(
  { after, before, users }: AccountChange,
  { asker, wall }: AdministratorGuard,
  loopbackUsers: ReadonlySet<string>,
): string | undefined {
  if (!isAdministrator(before)) return undefined
  // Who has no password now logs in by a certificate, if at all.
  if (after && isAdministrator(after) && (hasPassword(after, wall) || !hasPassword(before, wall)))
    return undefined
  for (const user of users) {
    if (user.name === before.name || !isAdministrator(user)) continue
    // In a container, nobody's browser is on the broker's machine.
    if (user.name === asker || (hasPassword(user, wall) && !loopbackUsers.has(user.name)))
      return undefined
  }
  return (
    `that would lock everybody out: besides '${before.name}', no administrator can log in by ` +
    'password from another machine. Make another user an administrator first'
  )
}

function isAdministrator({ tags }: Account): boolean {
  return tags.includes('administrator')
}

function hasPassword(user: UserPasswords, wall: number): boolean {
  return [user, ...(user.additionalPasswords ?? [])].some(
    (password) => password.passwordHash !== '' && !hasExpired(password, wall),
  )
}
