// Resolves the resource servers and providers of OAuth 2. Each gets a configuration in which its own
// values stand at the plain keys, so that the code which uses it sees only one server and one provider.

import { loginSettings } from './login-settings.ts'
import type { Config } from './schema.ts'
import { settingTable } from './schema.ts'
import type { Section } from './sections.ts'
import { readSections } from './sections.ts'

export interface ResourceServer {
  readonly id: string
  /** The name of its provider. It is empty for the one that the plain keys describe. */
  readonly provider: string
  readonly config: Config
}

/** A resource server that the management page offers for a login. */
export interface SignOn extends ResourceServer {
  readonly label: string
  readonly providerUrl: string
  /** Whether that is a portal or a proxy, which brings the token without being asked. */
  readonly isPortal: boolean
}

/** The named providers. They inherit nothing, or keys of one provider would count for another. */
export function readProviders(config: Config): Map<string, Config> {
  const key = 'auth_oauth2.oauth_providers'
  const defaults = Object.keys(loginSettings[key].fields).map((field) => [
    field,
    settingTable[`auth_oauth2.${field}`]?.default,
  ])
  return new Map(
    sectionsOf(config, key).map(([name, own]) => [
      name,
      overlay(config, 'auth_oauth2', { ...Object.fromEntries(defaults), ...own }),
    ]),
  )
}

/** All resource servers. Throws an error that says what is wrong with them. */
export function readResourceServers(config: Config): ResourceServer[] {
  const providers = readProviders(config).set('', config)
  const sections = sectionsOf(config, 'auth_oauth2.resource_servers')
  const plainId = config['auth_oauth2.resource_server_id']
  if (plainId !== '') sections.unshift([plainId, {}])
  return [...byId(sections)].map(([id, { oauth_provider_id: named, ...own }]) => {
    const provider = String(named ?? config['auth_oauth2.default_oauth_provider'])
    const base = providers.get(provider)
    if (base === undefined)
      throw new Error(`the provider '${provider}' of '${id}' is not in auth_oauth2.oauth_providers`)
    return {
      id,
      provider,
      config: overlay(base, 'auth_oauth2', { ...own, resource_server_id: id }),
    }
  })
}

/** The servers that have a portal, or a client id and a provider with a URL, and are not disabled. Throws as above. */
export function readSignOns(config: Config): SignOn[] {
  if (!config['management.oauth_enabled']) return []
  const servers = readResourceServers(config)
  const sections = byId(sectionsOf(config, 'management.oauth_resource_servers'))
  for (const id of sections.keys()) {
    if (!servers.some((server) => server.id === id))
      throw new Error(`there is no resource server '${id}'`)
  }
  return servers.flatMap((server) => {
    const { disabled, label = server.id, ...own } = sections.get(server.id) ?? {}
    const commonClient = config['management.oauth_client_id']
    const client = own['oauth_client_id'] ?? commonClient
    const secret = client === commonClient ? {} : { oauth_client_secret: '' }
    const its = overlay(server.config, 'management', { ...secret, ...own })
    const providerUrl = its['management.oauth_provider_url'] || its['auth_oauth2.issuer']
    const isPortal = its['management.oauth_initiated_logon_type'] === 'idp_initiated'
    if (disabled === true || (client === '' && !isPortal) || providerUrl === '') return []
    return { ...server, config: its, label: String(label), providerUrl, isPortal }
  })
}

export function readPortals(config: Config): SignOn[] {
  return readSignOns(config).filter(({ isPortal }) => isPortal)
}

function sectionsOf(
  config: Config,
  key:
    | `auth_oauth2.${'oauth_providers' | 'resource_servers'}`
    | 'management.oauth_resource_servers',
): [name: string, Section][] {
  return [...readSections(loginSettings[key], config[key])]
}

function byId(sections: readonly [name: string, Section][]): Map<string, Section> {
  const found = new Map<string, Section>()
  for (const [name, { id: written, ...section }] of sections) {
    const id = String(written || name)
    if (found.has(id)) throw new Error(`two resource servers have the id '${id}'`)
    found.set(id, section)
  }
  return found
}

function overlay(config: Config, prefix: string, section: Section): Config {
  const values = Object.entries(section).map(([field, value]) => [`${prefix}.${field}`, value])
  return { ...config, ...Object.fromEntries(values) }
}
