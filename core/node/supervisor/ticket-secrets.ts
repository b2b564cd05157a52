// A client that resumes a TLS session may reach another of the gateways that share a port. So they all derive the keys
// of session tickets from one secret, which changes as often as the key of a single listener.

import type { GatewayMail } from '../../../shared/bus/mail.ts'
import { ticketKeyMs } from '../../../shared/config/gateway-threads.ts'

const secretBytes = 32

/** Returns a function that sends a new secret. That is repeated whenever the last one has become too old. */
export function ticketSecrets(tellGateways: (mail: GatewayMail) => void): () => void {
  let timer: NodeJS.Timeout | undefined
  const renew = (): void => {
    const secret = crypto.getRandomValues(new Uint8Array(secretBytes))
    tellGateways({ mail: 'ticketSecret', secret })
    clearTimeout(timer)
    timer = setTimeout(renew, ticketKeyMs).unref()
  }
  return renew
}
