// Refuses the chains of certificates that would cost OpenSSL much time, before it sees them.
//
// Node.js has every signature of a chain checked, even if no trusted authority is at its end. A key with a curve
// of its own can take most of a second merely to be parsed, so X509Certificate is of no use here. Whether a
// certificate is valid and trusted is still decided by OpenSSL alone.

import { DerReader, listIn } from '../../../shared/der-reader.ts'
import { Tag } from '../../../shared/der-tags.ts'

/** RabbitMQ's default allows ten authorities between a peer's certificate and the root. */
const certificatesMax = 12
const exponentBytesMax = 8
/** OpenSSL compares each name with each constraint. This limits the product of their sizes in bytes. */
const namesTimesConstraintsMax = 2_000_000
const copiedBytesMax = 64 * 1024

const Extension = {
  alternativeNames: '551d11',
  nameConstraints: '551d1e',
  distributionPoints: '551d1f',
} as const

interface Certificate {
  readonly key: DerReader
  readonly nameBytes: number
  readonly constraintBytes: number
  /** OpenSSL 3.0 may copy the name of the issuer for each distribution point. */
  readonly copiedBytes: number
}

// These patterns match the content of an AlgorithmIdentifier, in hexadecimal digits.
/** RSA and RSA-PSS. */
const rsa = /^06092a864886f70d01010[1a]/
const otherKeys = [
  // P-256; secp256k1, P-384 and P-521; and Brainpool with 256, 384 and 512 bits.
  /^06072a8648ce3d0201(06082a8648ce3d030107|06052b810400(0a|22|23)|06092b240303020801010[7bd])$/,
  // Ed25519 and Ed448.
  /^06032b657[01]$/,
  // ML-DSA.
  /^060960864801650304031[123]$/,
]

/** Takes certificates in DER format, and throws an Error with the reason if they are refused. */
export function checkChain(certificates: readonly Buffer[]): void {
  if (certificates.length > certificatesMax)
    throw new Error(`the chain has more than ${certificatesMax} certificates`)
  const chain = certificates.map(readCertificate)
  const total = (name: Exclude<keyof Certificate, 'key'>): number =>
    chain.reduce((sum, each) => sum + each[name], 0)
  for (const { key } of chain) checkKey(key)
  if (total('nameBytes') * total('constraintBytes') > namesTimesConstraintsMax)
    throw new Error('the certificates have too many names for their name constraints')
  if (total('copiedBytes') > copiedBytesMax)
    throw new Error('the certificates have too many CRL distribution points')
}

/** The fields are those of RFC 5280, 4.1. */
function readCertificate(certificate: Buffer): Certificate {
  const fields = new DerReader(certificate).enter().enter()
  fields.skipIf(Tag.version)
  fields.take(Tag.integer)
  const [_algorithm, issuer, _validity, subject] = [
    fields.take(),
    fields.take(),
    fields.take(),
    fields.take(),
  ]
  const found = {
    key: fields.enter(),
    nameBytes: subject.length,
    constraintBytes: 0,
    copiedBytes: 0,
  }
  fields.skipIf(Tag.issuerId)
  fields.skipIf(Tag.subjectId)
  for (const extension of fields.isAtEnd ? [] : listIn(fields.take(Tag.extensions))) {
    const id = extension.take(Tag.oid).toString('hex')
    extension.skipIf(Tag.boolean)
    const value = extension.take(Tag.octetString)
    if (id === Extension.alternativeNames) found.nameBytes += value.length
    if (id === Extension.nameConstraints) found.constraintBytes += value.length
    if (id === Extension.distributionPoints)
      found.copiedBytes += listIn(value).length * issuer.length
  }
  return found
}

function checkKey(key: DerReader): void {
  const algorithm = key.take().toString('hex')
  if (otherKeys.some((pattern) => pattern.test(algorithm))) return
  if (!rsa.test(algorithm))
    throw new Error('a certificate has a type of key, or a curve, that is not allowed')
  const numbers = new DerReader(key.take(Tag.bitString).subarray(1)).enter()
  numbers.take(Tag.integer)
  if (numbers.take(Tag.integer).length > exponentBytesMax)
    throw new Error('a certificate has an RSA key with too large an exponent')
}
