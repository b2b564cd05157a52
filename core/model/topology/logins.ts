// Decides whether users may log in, open connections to a vhost, and open channels.

import type { Replies } from '../../../shared/bus/replies.ts'
import type { Reason, Refusal } from '../../../shared/errors.ts'
import { connectionRefusal } from '../../../shared/errors.ts'
import { nodeLimit } from '../../../shared/limit-names.ts'
import {
  hasExpired,
  isSlowHash,
  passwordsOf,
  verifyPassword,
} from '../../../shared/topology/passwords.ts'
import { checkVhostAccess, vhostAccessRefused } from '../../../shared/topology/permissions.ts'
import type { UserRecord } from '../../../shared/topology/records.ts'
import { isSameUser } from '../../../shared/topology/records.ts'
import { rightsOf } from '../../../shared/topology/rights.ts'
import type { Decision, RegistryContext } from './decision.ts'
import { answered, refused, unchanged } from './decision.ts'
import {
  checkNodeLimit,
  checkUserChannels,
  checkUserConnections,
  checkVhostConnections,
} from './limits.ts'
import { vhostNotFound } from './refusals.ts'
import type { Authenticate, OpenChannel, OpenConnection } from './registry-op.ts'

/** Decides whether a client may log in, by the verdict of its gateway or else by the node's own users. */
export function authenticate(
  context: RegistryContext,
  op: Authenticate,
): Decision<Replies['authenticate']> {
  const user = context.topology.users.get(op.user)
  const verdict = op.verdict ?? verdictOn(user, op)
  const { hasOwnDefaultPass, loopbackUsers } = context.settings
  // `default_pass` counts only at the first start. Who sets it later does not mean to open the old password.
  const isLeftOver = hasOwnDefaultPass === true && op.user === 'guest' && op.password === 'guest'
  const local = op.loopback || !(loopbackUsers.has(op.user) || isLeftOver)
  if (verdict === 'accepted' && local)
    return answered({ user: op.user, incarnation: user?.incarnation, tags: user?.tags ?? [] })
  return refused(loginRefused(verdict === 'accepted' ? 'notFromHere' : verdict, op.mechanism))
}

export function loginRefused(reason: Reason, mechanism: string): Refusal {
  const text = `Login was refused using authentication mechanism ${mechanism}. For details see the broker logfile.`
  return connectionRefusal(reason, 'ACCESS_REFUSED', text)
}

/** Decides whether a user may open a connection to a vhost. */
export function openConnection(
  context: RegistryContext,
  op: OpenConnection,
): Decision<Replies['openConnection']> {
  const { connectionCountMax } = context.settings
  const isLimited = op.ignoresLimits !== true
  const limit = nodeLimit('max_connections', connectionCountMax ?? Number.POSITIVE_INFINITY)
  const full = checkNodeLimit({ limit, openUnderLimit: op.open ?? 0 }) ?? checkNodeLimit(op)
  if (isLimited && full !== undefined) return refused(full)
  const vhost = context.topology.vhosts.get(op.vhost)
  if (vhost === undefined) {
    return refused(vhostNotFound(op.vhost))
  }
  const { users } = context.topology
  const limits = users.get(op.user)?.limits ?? {}
  const overLimit =
    checkVhostConnections(vhost, op.user, op.openInVhost ?? 0) ??
    checkUserConnections(limits, op.user, op.openOfUser ?? 0)
  const denied =
    checkSameUser(users.get(op.user), op) ??
    (isLimited ? overLimit : undefined) ??
    checkVhostAccess(users, { user: op.user, rights: op.grant && rightsOf(op.grant) }, op.vhost)
  return denied === undefined ? answered({ vhostId: vhost.id }) : refused(denied)
}

/** Decides whether a user with `op.open` open channels may open one more. */
export function openUserChannel(context: RegistryContext, op: OpenChannel): Decision {
  const limits = context.topology.users.get(op.user)?.limits ?? {}
  const denied = checkUserChannels(limits, op.user, op.open) ?? checkNodeLimit(op)
  return denied === undefined ? unchanged() : refused(denied)
}

/** The deletion of a user closes open connections, but does not reach those that have only logged in. */
function checkSameUser(user: UserRecord | undefined, op: OpenConnection): Refusal | undefined {
  if (isSameUser(user, op.incarnation)) return undefined
  return vhostAccessRefused(op.vhost, op.user)
}

function verdictOn(
  user: UserRecord | undefined,
  { mechanism, password = '', wall = 0 }: Authenticate,
): 'accepted' | Reason {
  if (user === undefined) return 'login'
  if (mechanism === 'EXTERNAL') return 'accepted'
  const passwords = passwordsOf(user)
  const matching = passwords.filter(
    (each) =>
      !isSlowHash(each) && verifyPassword(password, each.passwordHash, each.hashingAlgorithm),
  )
  if (matching.some((each) => !hasExpired(each, wall))) return 'accepted'
  if (matching.length > 0) return 'expired'
  return passwords.some(isSlowHash) ? 'slowHash' : 'login'
}
