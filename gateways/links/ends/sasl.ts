// How a link logs in at another broker.

import type { LinkUri } from '../../../shared/links/uri.ts'

export interface SaslLogin {
  readonly mechanism: string
  readonly response: Uint8Array
}

const synonyms: Readonly<Record<string, string>> = { AMQPLAIN: 'PLAIN', ANON: 'ANONYMOUS' }

/** Takes the first mechanism of the URI that is offered, or `usual` if the URI names none. */
export function saslLogin(uri: LinkUri, usual: string, offered: readonly string[]): SaslLogin {
  const { password = 'guest', query, shown, user = 'guest' } = uri
  const named = [...query.getAll('auth_mechanism'), ...query.getAll('sasl')]
    .map((name) => name.toUpperCase())
    .map((name) => synonyms[name] ?? name)
  const wanted = named.length > 0 ? named : [usual]
  const mechanism = wanted.find((each) => offered.includes(each))
  if (mechanism === undefined) {
    throw new Error(
      `${shown}: it offers no login by ${wanted.join(' or ')}, only ${offered.join(', ')}`,
    )
  }
  return { mechanism, response: Buffer.from(mechanism === 'PLAIN' ? `\0${user}\0${password}` : '') }
}
