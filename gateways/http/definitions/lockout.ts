// Keeps an import from leaving no administrator who can log in.

import type { AdministratorGuard } from '../../../shared/bus/command-conditions.ts'
import type { Account } from '../../../shared/topology/lockout.ts'
import { lockoutBy } from '../../../shared/topology/lockout.ts'
import type { Api } from '../api.ts'
import { ApiError } from '../api-error.ts'
import type { Plan } from './plan.ts'

/** Throws a 412. No import deletes the user who asks for it, but it may take that user's tag or password. */
export function checkNoLockout(api: Api, plan: Plan, guard: AdministratorGuard): void {
  const { users } = api.topology
  const before = users.get(guard.asker)
  if (before === undefined) return
  const then = new Map<string, Account>(users)
  for (const { name } of plan.superfluous.users) then.delete(name)
  for (const user of plan.missing.users) {
    then.set(user.name, {
      ...user,
      // It counts only whether there is a password.
      passwordHash: user.password ?? user.passwordHash,
      hashingAlgorithm: '',
      additionalPasswords: user.additionalPasswords ?? users.get(user.name)?.additionalPasswords,
    })
  }
  const change = { before, after: then.get(before.name), users: then.values() }
  const problem = lockoutBy(change, guard, new Set(api.settings.loopback_users))
  if (problem !== undefined) throw new ApiError(412, 'precondition_failed', problem)
}
