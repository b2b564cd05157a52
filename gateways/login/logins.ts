// Every login of a gateway thread passes through here, those of all protocols and of the HTTP API.

import type { Answer } from '../../shared/bus/replies.ts'
import { registryShard } from '../../shared/placement.ts'
import type { GatewayHost } from '../host/protocol.ts'
import type { Credentials } from './credentials.ts'

export type LoginAnswer = Answer<'authenticate'>

export class Logins {
  private readonly host: GatewayHost

  constructor(host: GatewayHost) {
    this.host = host
  }

  /** Checks who a client is. `done` is called in a later turn of the gateway. */
  login(credentials: Credentials, done: (answer: LoginAnswer) => void): void {
    this.check(credentials, done)
  }

  private check(credentials: Credentials, done: (answer: LoginAnswer) => void): void {
    this.host.port.request(registryShard, { op: 'authenticate', ...credentials }, { onReply: done })
  }
}

const byGateway = new WeakMap<GatewayHost, Logins>()

/** The logins of a gateway thread, which all its protocols share. */
export function loginsOf(host: GatewayHost): Logins {
  const logins = byGateway.get(host) ?? new Logins(host)
  byGateway.set(host, logins)
  return logins
}
