// As whom links log in, so that it can be checked who may define them.

import type { LinkUri } from './uri.ts'

/** One way into a broker that the definition of a link opens. */
export interface LinkLogin {
  /** The key of the definition that has the URI. A bridge and an HTTP source enter their own vhost without one. */
  readonly key?: string
  /** The vhost of this node that is entered without a socket; undefined for a login over the network. */
  readonly localVhost?: string
  /** Without a user, a login over the network is anonymous, and a local one is the node's own. */
  readonly user?: string | undefined
  readonly hasPassword?: boolean
}

/** The user and the password of PLAIN if the URI has none. */
export const defaultCredential = 'guest'

export type AmqpProtocol = 'amqp091' | 'amqp10'

const synonyms: Readonly<Record<string, string>> = { AMQPLAIN: 'PLAIN', ANON: 'ANONYMOUS' }

/** The SASL mechanisms that a link may use, the preferred one first. */
export function mechanismsOf({ query, user }: LinkUri, protocol: AmqpProtocol): string[] {
  const named = [...query.getAll('auth_mechanism'), ...query.getAll('sasl')]
    .map((name) => name.toUpperCase())
    .map((name) => synonyms[name] ?? name)
  if (named.length > 0) return named
  return [protocol === 'amqp10' && user === undefined ? 'ANONYMOUS' : 'PLAIN']
}

/** Logins by EXTERNAL are left out, since only the certificate knows their user. */
export function amqpLogins(
  key: string,
  uris: readonly LinkUri[],
  protocol: AmqpProtocol,
  defaultVhost: string,
): LinkLogin[] {
  return uris.flatMap((uri): LinkLogin[] => {
    const { host, password, user, vhost = defaultVhost } = uri
    if (host === '') return [{ key, localVhost: vhost, user, hasPassword: password !== undefined }]
    return mechanismsOf(uri, protocol)
      .filter((mechanism) => mechanism !== 'EXTERNAL')
      .map((mechanism) =>
        mechanism === 'PLAIN' ? { key, user: user ?? defaultCredential } : { key },
      )
  })
}

/** A user name of MQTT may begin with a vhost and a colon. */
export function mqttLogins(key: string, uris: readonly LinkUri[]): LinkLogin[] {
  return uris.map(({ user }) => ({ key, user: user?.slice(user.lastIndexOf(':') + 1) }))
}
