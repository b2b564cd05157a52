// Keeps a policymaker from gaining permissions by a link. This is checked when a link is defined, and not when it starts.

import { readBackendChain } from '../../shared/config/auth-backends.ts'
import type { LinkLogin } from '../../shared/links/logins.ts'
import { isFoldable, nameFolding } from '../../shared/login-names.ts'
import { grantsEverything } from '../../shared/topology/rights.ts'
import type { ApiUser } from './access.ts'
import { entersVhost, hasAccess } from './access.ts'
import type { Api } from './api.ts'
import { badRequest } from './api-error.ts'

/** Throws a 400 unless the user may define a link with these logins. */
export async function checkLinkLogins(
  api: Api,
  author: ApiUser,
  logins: readonly LinkLogin[],
): Promise<void> {
  if (hasAccess(author, 'administrator')) return
  // So far, a backend was asked only about the vhost in the path of the request.
  const named = new Set(logins.map(({ localVhost }) => localVhost))
  const vhosts = [...api.topology.vhosts.keys()].filter((vhost) => named.has(vhost))
  const user = { ...author, grant: await author.external?.grantFor(vhosts) }
  for (const problemOf of [vhostProblem, loopbackProblem, permissionProblem]) {
    for (const login of logins) {
      const problem = problemOf(api, user, login)
      if (problem !== undefined)
        throw badRequest(`Validation failed\n\nuser "${user.name}" ${problem}\n`)
    }
  }
}

function vhostProblem({ topology }: Api, user: ApiUser, login: LinkLogin): string | undefined {
  const { localVhost } = login
  if (localVhost === undefined || entersVhost(topology, user, localVhost)) return undefined
  return `may not connect to vhost "${localVhost}"`
}

/** Any host name can lead to this machine, so the host of the URI makes no difference. */
function loopbackProblem(api: Api, user: ApiUser, login: LinkLogin): string | undefined {
  const isLocal = login.localVhost !== undefined
  if (isLocal && !login.hasPassword) return undefined
  const name = login.user ?? (isLocal ? '' : api.settings.anonymous_login_user)
  const who = loopbackRuleFor(api, user, name)
  if (who === undefined) return undefined
  return (
    `may not define a link that logs in as "${name}", who is ${who}. ` +
    `Put another user and password into ${login.key}`
  )
}

/** Why that name may log in only from this machine; undefined if it is not limited so, or is the user's own. */
function loopbackRuleFor(
  { settings, topology }: Api,
  user: ApiUser,
  name: string,
): string | undefined {
  const hasLoopbackBackend = readBackendChain(settings.auth_backends).some(
    (pair) => pair.isLoopbackOnly,
  )
  // A user of another backend may merely have the same name as an internal one.
  const isOwnAccount = name === user.name && user.external === undefined
  if (hasLoopbackBackend && topology.users.has(name) && !isOwnAccount)
    return 'a user of the backend internal_loopback'
  if (name === user.name || !isFoldable(name)) return undefined
  const fold = nameFolding(settings)
  return settings.loopback_users.map(fold).includes(fold(name))
    ? 'one of the loopback_users'
    : name === 'guest' && settings.default_pass !== 'guest'
      ? 'let in with the password guest only from this machine'
      : undefined
}

/** Without a password, a local link has the permissions of the internal user that it names, or else all. */
function permissionProblem(api: Api, user: ApiUser, login: LinkLogin): string | undefined {
  const { hasPassword, key, localVhost } = login
  if (localVhost === undefined || hasPassword) return undefined
  const hasOwnPermissions = login.user === user.name && user.grant === undefined
  if (hasOwnPermissions || mayDoEverything(api, user, localVhost)) return undefined
  const remedy =
    key === undefined ? 'Ask an administrator to define it' : `Put a user and password into ${key}`
  return `is not known to have all permissions in vhost "${localVhost}", which this link would have. ${remedy}`
}

const everyName = /^\^?\.\*\$?$/

export function mayDoEverything(
  { topology }: Api,
  { grant, name }: ApiUser,
  vhost: string,
): boolean {
  if (grant !== undefined) return grantsEverything(grant, vhost)
  const user = topology.users.get(name)
  const permission = user?.permissions.get(vhost)
  if (permission === undefined) return false
  const topics = user?.topicPermissions.get(vhost)?.values() ?? []
  const patterns = [permission, ...topics].flatMap(({ read, write }) => [read, write])
  return [permission.configure, ...patterns].every((pattern) => everyName.test(pattern))
}
