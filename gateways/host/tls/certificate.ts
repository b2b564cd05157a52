// Finds the user name in a verified client certificate.

import type { X509Certificate } from 'node:crypto'
import { attributeLabel } from '../attribute-labels.ts'
import type { AlternativeNameChoice, CertificateLogin } from '../listener-plan.ts'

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
 * Writes a subject in one line as RabbitMQ does, so that its users keep their names: the most specific part
 * first, and the attributes of one part joined by `+`.
 */
export function distinguishedName(subject: string | undefined): string | undefined {
  const parts = relativeNames(subject).map((part) =>
    part.map(({ type, value }) => `${attributeLabel(type)}=${escapeValue(value)}`).join('+'),
  )
  return parts.length === 0 ? undefined : parts.reverse().join(',')
}

/** The values of all CNs, the most general one first, joined by commas as in RabbitMQ. */
export function commonName(subject: string | undefined): string | undefined {
  const found = relativeNames(subject)
    .flat()
    .filter(({ type }) => type === 'CN')
  return found.length === 0 ? undefined : found.map(({ value }) => value).join(',')
}

/** How Node labels each kind of name. Of other names it reads few, such as Microsoft's UPN. */
const labels = {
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
  { index, type }: AlternativeNameChoice = { type: 'dns', index: 0 },
): string | undefined {
  const entries = (names ?? '').split(', ').filter((entry) => labels[type].test(entry))
  const written = entries[index]?.replace(labels[type], '') ?? ''
  const value: string = written.startsWith('"') ? JSON.parse(written) : written
  return (type === 'other_name' ? value.replace(/^\w+:/, '') : value) || undefined
}

/** Node gives one part per line, the most general one first, with ` + ` between the attributes of a part. */
function relativeNames(subject = ''): { type: string; value: string }[][] {
  const lines = subject.split('\n').filter((line) => line !== '')
  return lines.map((line) =>
    line.split(' + ').map((attribute) => {
      const at = attribute.indexOf('=')
      return { type: attribute.slice(0, at), value: unescapeValue(attribute.slice(at + 1)) }
    }),
  )
}

/** Beyond what RFC 4514 asks for, RabbitMQ writes `~` and all that is not printable ASCII as bytes in hex. */
function escapeValue(value: string): string {
  return value
    .replaceAll(/["+,;<>\\]|^[ #]| $/g, '\\$&')
    .replaceAll(/[^ -}]+/g, (text) =>
      Buffer.from(text).toString('hex').toUpperCase().replaceAll(/../g, '\\$&'),
    )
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
