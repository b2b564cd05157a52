// Finds out where an HTTP request or a WebSocket comes from, which may not be the other end of its socket.

import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { isInRanges, parseRanges, remoteAddressOf } from '../../../shared/addresses.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { usualSpelling } from '../admission/proxy-header.ts'
import { isLoopback } from '../peer-address.ts'
import type { Peer } from '../protocol.ts'
import { foreignOriginOf } from './foreign-pages.ts'

/** A header can have thousands of entries, and each takes time to check. */
const proxiesMax = 16

export type RequestSource = Pick<Peer, 'address' | 'loopback' | 'foreignOrigin'>

/** `peer` is who has connected. `proxies` are the `trusted_proxies`, and `origins` the `allow_origins` of the listener. */
export function sourceOfRequest(
  peer: string,
  headers: IncomingHttpHeaders,
  proxies: readonly string[],
  origins: readonly string[],
): RequestSource {
  const address = clientBehind(peer, headers, proxies)
  if (!isLoopback(address)) return { address, loopback: false }
  // Any proxy is believed if it says that its client is elsewhere, since that gives the client no rights.
  const named = [...entriesOf(headers['x-forwarded-for']), ...entriesOf(headers['x-real-ip'])]
  if (named.length > proxiesMax || !named.every((entry) => isLoopback(addressIn(entry) ?? '')))
    return { address, loopback: false }
  const foreignOrigin = foreignOriginOf(headers, origins)
  return { address, loopback: foreignOrigin === undefined, ...(foreignOrigin && { foreignOrigin }) }
}

/** The address of the client of a request to the HTTP API. */
export function clientAddressOf({ headers, socket }: IncomingMessage, settings: Config): string {
  return clientBehind(remoteAddressOf(socket), headers, settings.trusted_proxies)
}

export function isTrustedProxy(address: string, proxies: readonly string[]): boolean {
  return proxies.some((text) => isInRanges(address, parseRanges(text) ?? []))
}

/** Each proxy appends the address of its own client. What stands before that is the word of that client. */
function clientBehind(
  peer: string,
  headers: IncomingHttpHeaders,
  proxies: readonly string[],
): string {
  let address = peer
  for (const entry of entriesOf(headers['x-forwarded-for']).slice(-proxiesMax).reverse()) {
    const claimed = isTrustedProxy(address, proxies) ? addressIn(entry) : undefined
    // A client on the proxy's machine must not have the rights of one on the broker's.
    if (claimed === undefined || (isLoopback(claimed) && !isLoopback(address))) break
    address = claimed
  }
  return address
}

function entriesOf(header: string | string[] | undefined): string[] {
  return header === undefined ? [] : String(header).split(',')
}

/** Some proxies add the port, as in `192.0.2.1:4711` or `[2001:db8::1]:4711`. */
function addressIn(entry: string): string | undefined {
  const text = entry.trim()
  const [, inBrackets, beforePort] = /^\[(.+)\](?::\d+)?$|^([\d.]+):\d+$/.exec(text) ?? []
  return usualSpelling(inBrackets ?? beforePort ?? text)
}
