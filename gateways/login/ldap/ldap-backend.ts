// The backend `ldap`: a bind checks the password, and queries decide on tags and permissions.

import type { LdapQuery, TagQueries } from '../../../shared/config/ldap-query.ts'
import { parseLdapQuery, parseTagQueries } from '../../../shared/config/ldap-query.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type {
  AccessRequest,
  Account,
  Backend,
  Denial,
  LdapBind,
  LoginRequest,
  Warn,
} from '../backend.ts'
import { DirectoryPool } from './directory-pool.ts'
import type { QueryContext } from './evaluation.ts'
import { evaluate } from './evaluation.ts'
import { NestedGroups } from './nested-groups.ts'
import { declinedCodes, hasCode } from './result-codes.ts'
import type { UserSearch } from './user-search.ts'
import { searchUser } from './user-search.ts'
import type { Variables } from './variables.ts'
import { fillDn, userVariables } from './variables.ts'

type LdapUser = Required<Account>['ldap']
type Found = LdapUser | Denial

const noEntry: Denial = {
  refused: 'the directory has no entry, or several, for the user',
  isUnknown: true,
}

export class LdapBackend implements Backend {
  private readonly config: Config
  private readonly warn: Warn
  private readonly pool: DirectoryPool
  private readonly queries: Readonly<Record<'vhost' | 'queue' | 'exchange' | 'topic', LdapQuery>>
  private readonly tagQueries: TagQueries
  /** Who searches DNs, and who runs queries; undefined: the user. */
  private readonly lookupBind: LdapBind | undefined
  private readonly otherBind: LdapBind | undefined
  private readonly searchesDn: boolean

  constructor(config: Config, warn: Warn) {
    const resource = parseLdapQuery(config['auth_ldap.queries.resource_access'])
    this.config = config
    this.warn = warn
    this.pool = new DirectoryPool(config, warn)
    this.queries = {
      vhost: parseLdapQuery(config['auth_ldap.queries.vhost_access']),
      queue: resource,
      exchange: resource,
      topic: parseLdapQuery(config['auth_ldap.queries.topic_access']),
    }
    this.tagQueries = parseTagQueries(config['auth_ldap.queries.tags'])
    this.lookupBind = bindOf(config, 'auth_ldap.dn_lookup_bind')
    this.otherBind = bindOf(config, 'auth_ldap.other_bind')
    this.searchesDn = isSet(config['auth_ldap.dn_lookup_attribute'])
  }

  async login({
    isAuthenticated,
    password = '',
    user,
    vhost,
  }: LoginRequest): Promise<Account | Denial> {
    if (user === '') return noEntry
    const ldap = isAuthenticated ? await this.lookUp(user) : await this.authenticate(user, password)
    if ('refused' in ldap) return ldap
    const tags: string[] = []
    const context = this.contextOf(user, ldap, { vhost })
    for (const [tag, query] of this.tagQueries) {
      if (await evaluate(query, context)) tags.push(tag)
    }
    return { user, tags, permissions: 'backend', ldap }
  }

  async allows({ ldap, user }: Account, request: AccessRequest): Promise<boolean> {
    if (ldap === undefined) return false
    const { clientId, permission, vhost } = request
    const context = this.contextOf(user, ldap, {
      vhost,
      client_id: clientId,
      resource: permission?.kind,
      name: permission?.name,
      permission: permission?.access,
      routing_key: permission?.key,
    })
    return (await evaluate(this.queries[permission?.kind ?? 'vhost'], context)) === true
  }

  private async authenticate(user: string, password: string): Promise<Found> {
    // Many servers take a bind without a password for an anonymous one, and accept it (RFC 4513).
    if (password === '') return { refused: 'the password is empty' }
    const searchesFirst = this.searchesDn && this.lookupBind !== undefined
    const dn = searchesFirst ? await this.searchDn(user, this.lookupBind) : this.bindNameOf(user)
    if (dn === undefined) return noEntry
    const bind = { dn, password }
    const denial = await this.pool.use((directory) => directory.bind(bind))
    if (denial !== undefined) return denial
    let userDn: string | undefined = dn
    if (!searchesFirst)
      userDn = this.searchesDn ? await this.searchDn(user, bind) : this.byDnPattern(user)
    return userDn === undefined ? noEntry : { userDn, bind: this.otherBind ?? bind }
  }

  /** Finds a user whom a certificate or a token has authenticated. */
  private async lookUp(user: string): Promise<Found> {
    const bind = this.otherBind
    if (bind === undefined)
      throw new Error('a user without an LDAP password needs auth_ldap.other_bind')
    const userDn = this.searchesDn
      ? await this.searchDn(user, this.lookupBind ?? bind)
      : await this.pool.useAs(bind, (directory) => directory.lookUp(this.byDnPattern(user)))
    return userDn === undefined ? noEntry : { userDn, bind }
  }

  private searchDn(user: string, bind: LdapBind): Promise<string | undefined> {
    const { 'auth_ldap.dn_lookup_attribute': attribute, 'auth_ldap.dn_lookup_base': base } =
      this.config
    const name = this.byDnPattern(user)
    const search = { attribute, base, fallback: this.fallbackFor(user) }
    return this.pool.useAs(bind, (directory) => searchUser(directory, search, name))
  }

  private fallbackFor(user: string): UserSearch['fallback'] {
    const { config } = this
    const searchesFirst = this.lookupBind !== undefined
    // The password was checked for another name, which may be somebody else's.
    if (!searchesFirst && isSet(config['auth_ldap.user_bind_pattern'])) return undefined
    // Limits and address rules go by the name, so a client may not make up further names for its entry.
    if (config['auth_ldap.user_dn_pattern'].includes('=')) return 'dn'
    if (searchesFirst && this.byDnPattern(user) === user) return undefined
    const isActiveDirectory = /^sAMAccountName$/i.test(config['auth_ldap.dn_lookup_attribute'])
    return isActiveDirectory ? 'domain name' : undefined
  }

  private byDnPattern(user: string): string {
    const pattern = this.config['auth_ldap.user_dn_pattern']
    return isSet(pattern) ? fillDn(pattern, userVariables(user)) : user
  }

  private bindNameOf(user: string): string {
    const pattern = this.config['auth_ldap.user_bind_pattern']
    return isSet(pattern) ? fillDn(pattern, userVariables(user)) : this.byDnPattern(user)
  }

  private contextOf(user: string, { bind, userDn }: LdapUser, variables: Variables): QueryContext {
    const { 'auth_ldap.dn_lookup_base': userBase, 'auth_ldap.group_lookup_base': groupBase } =
      this.config
    return {
      variables: { ...variables, ...userVariables(user), user_dn: userDn },
      groups: new NestedGroups(isSet(groupBase) ? groupBase : userBase, userDn),
      withDirectory: (work) =>
        this.pool.useAs(bind, (directory) =>
          work(directory).catch((error) => this.passOverDeclined(error)),
        ),
    }
  }

  /** The server works, but does not answer this search, so the other queries can go on. */
  private passOverDeclined(error: unknown): undefined {
    if (!hasCode(error, declinedCodes)) throw error
    this.warn(
      `a part of a query grants nothing, since the directory refers to another server or forbids the search (result code ${error.code})`,
    )
  }
}

function bindOf(
  config: Config,
  key: 'auth_ldap.dn_lookup_bind' | 'auth_ldap.other_bind',
): LdapBind | undefined {
  const dn = config[`${key}.user_dn`]
  if (dn !== '') return { dn, password: config[`${key}.password`] }
  return config[key] === 'anon' ? { dn: '', password: '' } : undefined
}

function isSet(setting: string): boolean {
  return setting !== '' && setting !== 'none'
}
