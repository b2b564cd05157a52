// Whom the revocation lists of a node name, and when they expire. From then on, all clients of their authority are
// refused.
//
// The lists are walked with DerReader, since a general parser makes objects of every field. For 100,000 entries,
// @peculiar/asn1-x509 takes 26 s of CPU time and 1.3 GB, and this file 0.3 s.

import { Buffer } from 'node:buffer'
import { pemBlocks } from './certificates.ts'
import type { Config } from './config/schema.ts'
import { usedTlsGroups } from './config/services.ts'
import { DerReader } from './der-reader.ts'
import { Tag } from './der-tags.ts'

/** Times are in milliseconds since 1970. */
export interface ListExpiry {
  readonly file: string
  readonly expiry: number
  /** Operators are warned from then on. */
  readonly noticeAt: number
}

/** Many lists are valid only for hours or days, so the warning comes in the last quarter of that time. */
const noticeShare = 1 / 4
const noticeMsMax = 7 * 86_400_000

/** A list may have megabytes, so it is parsed only when its file has changed. */
const parsed = new Map<string, { readonly text: string; readonly lists: readonly ListExpiry[] }>()

/** The files with the lists that client certificates are checked against. */
export function revocationFiles(config: Config): string[] {
  const files = usedTlsGroups(config)
    .filter((group) => config[`${group}.verify`] === 'verify_peer')
    .flatMap((group) => config[`${group}.crlfile`] || [])
  return [...new Set(files)]
}

/** The list of a file that expires first, among those that operators are to be warned of by `now`. */
export function findExpiringList(file: string, text: string, now: number): ListExpiry | undefined {
  if (parsed.get(file)?.text !== text) parsed.set(file, { text, lists: readLists(file, text) })
  return parsed.get(file)?.lists.find(({ noticeAt }) => noticeAt <= now)
}

/** The newest list of each authority, in the order in which they expire. The fields are those of RFC 5280, 5.1. */
function readLists(file: string, text: string): ListExpiry[] {
  const byIssuer = new Map<string, ListExpiry>()
  for (const pem of pemBlocks(text, 'X509 CRL')) {
    try {
      const { fields, issuer } = openList(pem)
      const [issuedAt = 0, expiry = Number.POSITIVE_INFINITY] = [
        fields.takeTime(),
        fields.takeTime(),
      ]
      const noticeAt = expiry - Math.min((expiry - issuedAt) * noticeShare, noticeMsMax)
      if (expiry > (byIssuer.get(issuer)?.expiry ?? 0))
        byIssuer.set(issuer, { file, expiry, noticeAt })
    } catch {
      // A damaged list is reported by tls-check.ts.
    }
  }
  return [...byIssuer.values()].sort((a, b) => a.expiry - b.expiry)
}

/** Returns a test of whether the lists name a certificate, which is given in DER format. */
export function revokedBy(lists: readonly string[]): (certificate: Buffer) => boolean {
  const serials = new Map<string, Set<string>>()
  for (const { fields, issuer } of lists.map(openList)) {
    const [_issuedAt, _expiry] = [fields.takeTime(), fields.takeTime()]
    if (!fields.isAt(Tag.sequence)) continue
    const revoked = serials.get(issuer) ?? new Set()
    serials.set(issuer, revoked)
    for (const entries = fields.enter(); !entries.isAtEnd;)
      revoked.add(entries.enter().take(Tag.integer).toString('hex'))
  }
  return (certificate) => {
    const fields = new DerReader(certificate).enter().enter()
    fields.skipIf(Tag.version)
    const [serial, _algorithm, issuer] = [fields.take(Tag.integer), fields.take(), fields.take()]
    return serials.get(issuer.toString('hex'))?.has(serial.toString('hex')) === true
  }
}

/** `fields` are those behind the issuer. */
function openList(pem: string): { readonly fields: DerReader; readonly issuer: string } {
  const fields = new DerReader(Buffer.from(pem.split('-----')[2] ?? '', 'base64')).enter().enter()
  fields.skipIf(Tag.integer)
  const [_algorithm, issuer] = [fields.take(), fields.take().toString('hex')]
  return { fields, issuer }
}
