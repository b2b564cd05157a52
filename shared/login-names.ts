// The names under which the limits for wrong passwords and the address ranges know a user.

import { usesBackend } from './config/auth-backends.ts'
import type { Config } from './config/schema.ts'

/** This leaves room for the DN of a certificate. */
const nameBytesMax = 2048
/** Normalizing sorts a run of marks in quadratic time. No language needs more than 30 (UAX #15). */
const longRunOfMarks = /(?<![\p{M}\p{Grapheme_Extend}])[\p{M}\p{Grapheme_Extend}]{31}/u
/** What directories leave out of a name (RFC 4518, 2.2). Tabs and line breaks count as spaces. */
const ignorable = /(?!\p{White_Space})[\p{Default_Ignorable_Code_Point}\p{Cc}\p{Cf}\u1806\ufffc]/gu

/** Returns the function that gives all spellings of a user the same name. */
export function nameFolding(config: Config): (user: string) => string {
  return ignoresDomain(config)
    ? (user) => foldedName(user.slice(user.indexOf('\\') + 1))
    : foldedName
}

/** Cuts a name that a stranger has chosen. It is copied, since a slice would keep the whole text alive. */
export function boundedName(name: string): string {
  return Buffer.from(name.slice(0, 255)).toString()
}

/** Whether the directory finds the same entry for `DOMAIN\user`, whatever the domain is. */
function ignoresDomain(config: Config): boolean {
  const patterns = [config['auth_ldap.user_dn_pattern'], config['auth_ldap.user_bind_pattern']]
  return (
    usesBackend(config, 'ldap') &&
    patterns.some((each) => each.includes('{ad_user}') && !each.includes('{ad_domain}'))
  )
}

export function isFoldable(name: string): boolean {
  return (
    Buffer.byteLength(name) <= nameBytesMax && !longRunOfMarks.test(name.replaceAll(ignorable, ''))
  )
}

/** One login needs its folded name several times. */
let last = { name: '', folded: '' }

/** Directories take `Ada ` for `ada`, so another spelling must not get around a limit or a range. */
function foldedName(name: string): string {
  if (name === last.name) return last.folded
  // Such a name is always refused, and only has to be counted.
  if (!isFoldable(name)) return boundedName(name)
  if (/^[!-~]*$/.test(name)) return boundedName(name.toLowerCase())
  // Normalizing can bring out capitals, as those of `™`, so the case is folded again.
  const plain = foldCase(foldCase(name.replaceAll(ignorable, '')).normalize('NFKD'))
    // Some directories take `İ` for `i`, and others for `i` with a further dot.
    .replaceAll(/i\p{M}+/gu, (letter) => letter.replaceAll('\u0307', ''))
    .normalize('NFKC')
  last = { name, folded: boundedName(plain.replaceAll(/\p{White_Space}+/gu, ' ').trim()) }
  return last.folded
}

/** Lower case alone would keep `ẞ` and `ß` apart from `ss`, and `ς` from `σ`. */
function foldCase(text: string): string {
  return text.toLowerCase().toUpperCase().toLowerCase()
}
