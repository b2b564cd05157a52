// Fills the variables of LDAP patterns. Clients choose their values, so these are escaped.

import { hasTopicWildcard } from '../../../shared/topology/rights.ts'

export type Variables = Readonly<Record<string, string | undefined>>

/** In queries about topics, RabbitMQ has the client id only as `variable_map.client_id`. */
const variable = /\$\{(?:variable_map\.)?(\w+)\}/g

/** The variables of a user name. `DOMAIN\user` is how Active Directory writes one. */
export function userVariables(username: string): Variables {
  const [, domain, user] = /^([^\\]+)\\([^\\]+)$/.exec(username) ?? []
  return { username, ad_domain: domain, ad_user: user }
}

/** A variable without a value stays as it is written. */
export function fill(
  pattern: string,
  variables: Variables,
  quote: (value: string, name: string) => string = (value) => value,
): string {
  return pattern.replaceAll(variable, (written, name: string) => {
    const value = variables[name]
    return typeof value === 'string' ? quote(value, name) : written
  })
}

/** By `dev.${client_id}`, a client that calls itself `#` would get the messages of all devices. */
export function widensBinding(pattern: string, variables: Variables): boolean {
  if (variables['resource'] !== 'topic' || variables['permission'] !== 'read') return false
  return pattern
    .matchAll(variable)
    .some(([, name = '']) => name !== 'routing_key' && hasTopicWildcard(variables[name] ?? ''))
}

/** Escapes by RFC 4514. A pattern without `=` is a whole DN, or a name such as `user@domain`. */
export function fillDn(pattern: string, variables: Variables): string {
  if (!pattern.includes('=')) return fill(pattern, variables)
  const inHex = (special: string): string => `\\${Buffer.from(special).toString('hex')}`
  return fill(pattern, variables, (value, name) =>
    name === 'user_dn' ? value : value.replaceAll(/["+,;<=>\\\0]|^[ #]| $/g, inHex),
  )
}
