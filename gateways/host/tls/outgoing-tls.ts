// Connects by TLS to servers that may be hostile, with the limits that listeners have for handshakes.

import { constants } from 'node:crypto'
import type { AgentOptions } from 'node:https'
import { Agent } from 'node:https'
import type { Socket } from 'node:net'
import type { ConnectionOptions, SecureContextOptions, TLSSocket } from 'node:tls'
import { connect, DEFAULT_CIPHERS } from 'node:tls'
import type { Pace } from '../admission/admission.ts'
import { atOnce } from '../admission/admission.ts'
import { meterServer } from './metered-handshake.ts'
import { cheapGroups, isAvailable } from './tls-groups.ts'

/** Compressed certificates could not be checked. Node.js has no name for SSL_OP_NO_RX_CERTIFICATE_COMPRESSION. */
const noCertificateCompression = 2 ** 33
let limits: SecureContextOptions | undefined

export function connectTls(options: ConnectionOptions, pace: Pace = atOnce): TLSSocket {
  const secure = connect({ ...options, ...limitingOptions(), ciphers: withoutDhe(options.ciphers) })
  return meterServer(secure, pace, options.socket as Socket | undefined)
}

export function createTlsAgent(options: AgentOptions, pace: Pace = atOnce): Agent {
  const agent = new Agent({
    ...options,
    ...limitingOptions(),
    ciphers: withoutDhe(options.ciphers),
  })
  // The agent's own function also resumes sessions.
  const create = agent.createConnection.bind(agent)
  agent.createConnection = (to) => meterServer(create(to) as TLSSocket, pace)
  return agent
}

/** With DHE the server chooses the prime, and one of 10,000 bits takes seconds. */
export function withoutDhe(ciphers: string | undefined): string {
  const list = ciphers || DEFAULT_CIPHERS
  // OpenSSL would take the exclusion for a list of TLS 1.2 in which nothing is left, and refuse it.
  return list.split(':').every((name) => name.startsWith('TLS_')) ? list : `${list}:!kDHE`
}

function limitingOptions(): SecureContextOptions {
  limits ??= {
    ecdhCurve: cheapGroups().map(markKeyShare).join(':'),
    // A renegotiation would not be metered.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION + noCertificateCompression,
  }
  return limits
}

/**
 * OpenSSL 3.5 sends a key for each group with a star, or else only for the first. That is the post-quantum one,
 * so most servers would have to ask for a second hello.
 */
function markKeyShare(group: string, index: number): string {
  return index < 2 && isAvailable(`*${group}`) ? `*${group}` : group
}
