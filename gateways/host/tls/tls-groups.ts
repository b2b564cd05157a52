// The groups by which TLS exchanges keys.

import { createSecureContext } from 'node:tls'

/**
 * OpenSSL also offers the groups over finite fields. A stranger could choose the largest, and have the thread
 * compute for a tenth of a second or more with each message that it replays (CVE-2002-20001).
 */
const defaultGroups = ['X25519MLKEM768', 'X25519', 'P-256', 'P-384', 'P-521']
let availableGroups: readonly string[] | undefined

export function cheapGroups(): readonly string[] {
  availableGroups ??= defaultGroups.filter(isAvailable)
  return availableGroups
}

/** That depends on the version of OpenSSL, and on whether it is in FIPS mode. */
export function isAvailable(group: string): boolean {
  try {
    createSecureContext({ ecdhCurve: group, ca: [] })
    return true
  } catch {
    return false
  }
}
