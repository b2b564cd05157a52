// Keeps a policymaker from gaining permissions by a policy. A policy also applies to what is declared later, so its
// author needs the permissions for every name that its pattern can match. Stored policies are not checked again.

import { checkLinkParameter } from '../../shared/links/parameters.ts'
import { compilePattern } from '../../shared/topology/name-matcher.ts'
import { coversPattern } from '../../shared/topology/pattern-coverage.ts'
import { checkAccess } from '../../shared/topology/permissions.ts'
import type { Policy } from '../../shared/topology/policies.ts'
import { federationKeys } from '../../shared/topology/policy-keys.ts'
import type { VhostRecord } from '../../shared/topology/records.ts'
import type { Access } from '../../shared/topology/rights.ts'
import { matchesAll, namePatternOf, rightsOf } from '../../shared/topology/rights.ts'
import type { ApiUser } from './access.ts'
import { hasAccess } from './access.ts'
import type { Api } from './api.ts'
import { badRequest } from './api-error.ts'
import { checkLinkLogins, mayDoEverything } from './link-access.ts'

type Rule = Pick<Policy, 'pattern' | 'definition'>

const setting = 'management.check_policy_permissions'

/** These let messages die, which sends them to any dead-letter exchange that the queue has by an argument. */
const dyingKeys = [
  'delivery-limit',
  'delivery-limit-counts',
  'max-length',
  'max-length-bytes',
  'message-ttl',
  'overflow',
]
const forwardingKeys = ['alternate-exchange', 'dead-letter-exchange']

/** Throws a 400 unless the user may set this policy. */
export async function checkNewPolicy(
  api: Api,
  user: ApiUser,
  vhost: VhostRecord,
  rule: Rule,
): Promise<void> {
  const author = limitedAuthor(api, user, vhost)
  if (author === undefined) return
  const { definition, pattern } = rule
  const keyOf = (keys: readonly string[]): string | undefined =>
    keys.find((key) => Object.hasOwn(definition, key))
  // Whatever it sets, it takes the place of any policy with a lower priority.
  author.needsNames('configure', pattern, 'a policy')
  const reading = keyOf([...forwardingKeys, ...dyingKeys, ...federationKeys])
  if (reading !== undefined) author.needsNames('read', pattern, reading)
  if (keyOf(['alternate-exchange']) !== undefined)
    author.needsTopics('read', pattern, 'alternate-exchange')
  for (const key of forwardingKeys) {
    const exchange = definition[key]
    if (typeof exchange === 'string') author.needsExchange(exchange, key)
  }
  // The key also holds for a dead-letter exchange that somebody else names by an argument, which can be any.
  if (keyOf(['dead-letter-routing-key']) !== undefined) {
    author.needsNames('read', pattern, 'dead-letter-routing-key')
    author.needsToPublish('.*', 'dead-letter-routing-key')
  }
  const federating = keyOf(federationKeys)
  if (federating === undefined) return
  author.needsToPublish(pattern, federating)
  await checkUpstream(api, author, definition['federation-upstream'])
}

/** Throws a 400 unless the user may replace or delete this policy. */
export function checkOldPolicy(api: Api, user: ApiUser, vhost: VhostRecord, policy: Policy): void {
  const purpose = `changing the policy "${policy.name}"`
  limitedAuthor(api, user, vhost)?.needsNames('configure', policy.pattern, purpose)
}

/** Throws a 400 if the upstream, or set of them, could feed a policy that sends messages where the user may not. */
export function checkPoliciesOfUpstream(
  api: Api,
  user: ApiUser,
  vhost: VhostRecord,
  name: string,
): void {
  const author = limitedAuthor(api, user, vhost)
  for (const { definition, name: policy, pattern } of vhost.policies.list()) {
    const isUsed = federationKeys.some((key) =>
      key === 'federation-upstream' ? definition[key] === name : Object.hasOwn(definition, key),
    )
    if (isUsed) author?.needsToPublish(pattern, `an upstream that the policy "${policy}" may use`)
  }
}

/** An upstream reads with the permissions of its URI. So it has to be one that the author could have defined. */
async function checkUpstream(api: Api, author: Author, name: unknown): Promise<void> {
  const { user, vhost } = author
  const upstreams = vhost.parameters.get('federation-upstream')
  const upstream = typeof name === 'string' ? upstreams?.get(name) : undefined
  if (upstream === undefined || api.settings['management.show_secrets'] === 'never') {
    author.refuse(
      'may federate only by federation-upstream, with an upstream that exists and whose URI they may see',
    )
  }
  const { logins } = checkLinkParameter('federation-upstream', upstream, vhost.name)
  await checkLinkLogins(api, user, logins).catch(() =>
    author.refuse(`may not use the upstream "${name}", whose URI gives permissions that they lack`),
  )
}

/** Undefined if the user may set any policy. */
function limitedAuthor(api: Api, user: ApiUser, vhost: VhostRecord): Author | undefined {
  if (!api.settings[setting] || hasAccess(user, 'administrator')) return undefined
  return mayDoEverything(api, user, vhost.name) ? undefined : new Author(api, user, vhost)
}

/** Each check throws a 400 that names the `purpose`. */
class Author {
  readonly user: ApiUser
  readonly vhost: VhostRecord
  private readonly api: Api

  constructor(api: Api, user: ApiUser, vhost: VhostRecord) {
    this.api = api
    this.user = user
    this.vhost = vhost
  }

  needsNames(access: Access, pattern: string, purpose: string): void {
    if (coversPattern(this.permission(access), pattern)) return
    this.refuse(
      `is not known to have the ${access} permission for every name that "${pattern}" can match, which ${purpose} needs`,
    )
  }

  /** Needs all routing keys of the exchanges that the pattern can match. */
  needsTopics(access: 'read' | 'write', pattern: string, purpose: string): void {
    if (this.hasAllTopics(access, pattern)) return
    this.refuse(
      `may not ${access} every topic of the exchanges that "${pattern}" can match, which ${purpose} needs`,
    )
  }

  needsToPublish(pattern: string, purpose: string): void {
    this.needsNames('write', pattern, purpose)
    this.needsTopics('write', pattern, purpose)
  }

  /** Needs to publish there with any key, since the exchange may be declared as a topic exchange later. */
  needsExchange(exchange: string, purpose: string): void {
    const { grant, name } = this.user
    const { users } = this.api.topology
    const who = { user: name, rights: grant && rightsOf(grant) }
    const vhost = this.vhost.name
    if (checkAccess(users, who, vhost, 'exchange', exchange, 'write') !== undefined)
      this.refuse(`may not write to the exchange "${exchange}", which ${purpose} needs`)
    const topics = users.get(name)?.topicPermissions.get(vhost)?.get(exchange)
    const hasAllTopics =
      who.rights?.allowsEveryTopic(vhost, exchange || 'amq.default', 'write') ??
      (topics === undefined || coversPattern(topics.write, '.*'))
    if (!hasAllTopics)
      this.refuse(`may not write every topic of the exchange "${exchange}", which ${purpose} needs`)
  }

  refuse(problem: string): never {
    throw badRequest(
      `Validation failed\n\nuser "${this.user.name}" ${problem}. ` +
        `Ask an administrator, or allow policymakers any policy with ${setting} = false\n`,
    )
  }

  /** A backend can be asked only about single names, so it counts as granting none. */
  private permission(access: Access): string {
    const { grant, name } = this.user
    if (grant?.kind === 'backend') return ''
    if (grant !== undefined) return namePatternOf(grant, this.vhost.name, access)
    return this.api.topology.users.get(name)?.permissions.get(this.vhost.name)?.[access] ?? ''
  }

  private hasAllTopics(access: 'read' | 'write', pattern: string): boolean {
    const { grant, name } = this.user
    const vhost = this.vhost.name
    if (grant?.kind === 'backend') return false
    if (grant !== undefined) {
      const scopes = grant.scopes.filter(({ key }) => matchesAll(key))
      return coversPattern(namePatternOf({ ...grant, scopes }, vhost, access), pattern)
    }
    const matcher = compilePattern(pattern)
    const limits = this.api.topology.users.get(name)?.topicPermissions.get(vhost) ?? []
    return [...limits].every(
      ([exchange, topics]) =>
        coversPattern(topics[access], '.*') || ('test' in matcher && !matcher.test(exchange)),
    )
  }
}
