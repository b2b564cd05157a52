// Finds the user name in a verified client certificate.

import type { X509Certificate } from 'node:crypto'
import type { AlternativeNameChoice, CertificateLogin } from './listener-plan.ts'

/**
 * The user name by the setting `ssl_cert_login_from`. Undefined if the certificate lacks the field.
 */
export function certificateUser(
  certificate: X509Certificate,
  from: CertificateLogin,
): string | undefined {
  if (from === 'distinguished_name') return distinguishedName(certificate.subject)
  if (from === 'common_name') return commonName(certificate.subject)
  return alternativeName(certificate.subjectAltName, from)
}

/**
 * Writes a subject in one line in the order of RFC 4514, the most specific part first. Node gives
 * it as one `TYPE=value` per line, escaped as in RFC 2253, the most general part first.
 */
export function distinguishedName(subject: string | undefined): string | undefined {
  const parts = relativeNames(subject)
  return parts.length === 0 ? undefined : parts.reverse().join(',')
}

/** The value of the most specific CN. */
export function commonName(subject: string | undefined): string | undefined {
  const found = relativeNames(subject)
    .flatMap((part) => part.split(' + '))
    .findLast((part) => part.startsWith('CN='))
  return found === undefined ? undefined : unescapeValue(found.slice(3))
}

/** How Node labels each kind of name. Of other names it reads few, such as Microsoft's UPN. */
const labels = {
  '': /^[^:]+:/,
  dns: /^DNS:/,
  ip: /^IP Address:/,
  email: /^email:/,
  uri: /^URI:/,
  other_name: /^othername:(?!<)/,
}

/**
 * One of the subject alternative names. Node gives them as `DNS:a, IP Address:::1`, and writes a name
 * with special characters as a JSON string, in which commas are escaped.
 */
export function alternativeName(
  names: string | undefined,
  { index, type }: AlternativeNameChoice = { type: '', index: 0 },
): string | undefined {
  const entries = (names ?? '').split(', ').filter((entry) => labels[type].test(entry))
  entries.sort((a, b) => Number(labels.dns.test(b)) - Number(labels.dns.test(a)))
  const written = entries[index]?.replace(labels[type], '') ?? ''
  // All other names that Node cannot read would be the same user.
  if (written === '<unsupported>') return undefined
  const value: string = written.startsWith('"') ? JSON.parse(written) : written
  return (type === 'other_name' ? value.replace(/^\w+:/, '') : value) || undefined
}

function relativeNames(subject: string | undefined): string[] {
  return subject === undefined ? [] : subject.split('\n').filter((part) => part !== '')
}

// By RFC 2253, a backslash stands before a special character, or before two hex digits for a byte
// of UTF-8.
function unescapeValue(value: string): string {
  const parts = value.split(/((?:\\[0-9A-Fa-f]{2})+|\\.)/)
  return parts
    .map((part) => {
      if (!part.startsWith('\\')) return part
      return part.length === 2
        ? part.slice(1)
        : Buffer.from(part.replaceAll('\\', ''), 'hex').toString('utf8')
    })
    .join('')
}
