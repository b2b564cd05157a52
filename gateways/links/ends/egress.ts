// Limits where links connect to. The address is checked when the socket gets it, so a name that resolves
// differently each time does not get around that.

import { lookup } from 'node:dns/promises'
import type { LookupFunction } from 'node:net'
import { isIP } from 'node:net'
import { isInRanges, parseRanges } from '../../../shared/addresses.ts'
import { serialLookups, sharedLookups, socketLookup } from '../../../shared/name-lookups.ts'

/** Any policymaker chooses the hosts of links, so these leave the second lookup to logins and the cluster. */
const findAddresses = sharedLookups(serialLookups(lookup))

/** Where clouds hand out the credentials of a machine. */
const metadataServices =
  parseRanges('169.254.0.0/16 100.100.100.200 fd00:ec2::/32 fd20:ce::254') ?? []

/**
 * The option `lookup` for sockets to `host`, by the setting `links.allowed_addresses`. Throws if `host` is
 * itself an address that is not allowed, since Node.js looks none of those up.
 */
export function guardedLookup(host: string, allowed: readonly string[]): LookupFunction {
  const ranges = allowed.flatMap((text) => parseRanges(text) ?? [])
  const isAllowed = (address: string): boolean =>
    ranges.length > 0 ? isInRanges(address, ranges) : !isInRanges(address, metadataServices)
  const refusal = (): Error => new Error(`${host} is not in links.allowed_addresses`)
  if (isIP(host) !== 0 && !isAllowed(host)) throw refusal()
  return socketLookup(async (name, options) => {
    const usable = (await findAddresses(name, options)).filter(({ address }) => isAllowed(address))
    if (usable.length === 0) throw refusal()
    return usable
  })
}
