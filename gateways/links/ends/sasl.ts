// How a link logs in at another broker.

import type { AmqpProtocol } from '../../../shared/links/logins.ts'
import { defaultCredential, mechanismsOf } from '../../../shared/links/logins.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'

export interface SaslLogin {
  readonly mechanism: string
  readonly response: Uint8Array
}

/** Takes the first mechanism of the URI that is offered. */
export function saslLogin(
  uri: LinkUri,
  protocol: AmqpProtocol,
  offered: readonly string[],
): SaslLogin {
  const { password = defaultCredential, shown, user = defaultCredential } = uri
  const wanted = mechanismsOf(uri, protocol)
  const mechanism = wanted.find((each) => offered.includes(each))
  if (mechanism === undefined) {
    throw new Error(
      `${shown}: it offers no login by ${wanted.join(' or ')}, only ${offered.join(', ')}`,
    )
  }
  return { mechanism, response: Buffer.from(mechanism === 'PLAIN' ? `\0${user}\0${password}` : '') }
}
