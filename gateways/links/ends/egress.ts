// Limits where links connect to. The address is checked when the socket gets it, so a name that resolves
// differently each time does not get around that.

import { lookup } from 'node:dns/promises'
import type { LookupFunction } from 'node:net'
import { isIP } from 'node:net'
import type { AddressRange } from '../../../shared/addresses.ts'
import { isInRanges, parseRanges } from '../../../shared/addresses.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import { serialLookups, sharedLookups, socketLookup } from '../../../shared/system/name-lookups.ts'

/** Any policymaker chooses the hosts of links, so these leave the second lookup to logins and the cluster. */
const findAddresses = sharedLookups(serialLookups(lookup))

/** Where clouds hand out the credentials of a machine. The last range is the first one behind NAT64. */
const metadataServices =
  parseRanges(
    '169.254.0.0/16 100.100.100.200 168.63.129.16 192.0.0.192 fd00:ec2::/32 fd20:ce::254 ' +
      'fe80::a9fe:a9fe 64:ff9b::a9fe:0/112',
  ) ?? []
/** A connection to the unspecified address arrives at loopback too. */
const loopback = parseRanges('127.0.0.0/8 0.0.0.0/8 ::1 ::') ?? []

type Target = Pick<LinkUri, 'host' | 'deniesLoopback'>

/**
 * The option `lookup` for sockets to a host, by the setting `links.allowed_addresses`. Throws if the host is
 * itself an address that is not allowed, since Node.js looks none of those up.
 */
export function guardedLookup(target: Target, allowed: readonly string[]): LookupFunction {
  const ranges = allowed.flatMap((text) => parseRanges(text) ?? [])
  const refusal = (reason: string | undefined): Error =>
    new Error(`${target.host} is not in links.allowed_addresses${reason ?? ''}`)
  const reasonAgainst = (address: string): string | undefined => {
    if (ranges.length > 0 && !isInRanges(address, ranges)) return ''
    if (isGuarded(address, metadataServices, ranges))
      return ' by itself, and is the metadata service of a cloud'
    if (target.deniesLoopback && isGuarded(address, loopback, ranges))
      return ' by itself, and the link of a policymaker (deny-loopback) may not reach this machine'
    return undefined
  }
  const reason = isIP(target.host) === 0 ? undefined : reasonAgainst(target.host)
  if (reason !== undefined) throw refusal(reason)
  return socketLookup(async (name, options) => {
    const found = await findAddresses(name, options)
    const usable = found.filter(({ address }) => reasonAgainst(address) === undefined)
    if (usable.length === 0) throw refusal(found[0] && reasonAgainst(found[0].address))
    return usable
  })
}

/** Only an entry within a guarded range opens it. Whoever writes `0.0.0.0/0` or `fd00::/8` has not thought of it. */
function isGuarded(
  address: string,
  guarded: readonly AddressRange[],
  allowed: readonly AddressRange[],
): boolean {
  const guard = guarded.find((range) => isInRanges(address, [range]))
  if (guard === undefined) return false
  const narrow = allowed.filter(({ bits }) => bits >= guard.bits)
  return !isInRanges(address, narrow)
}
