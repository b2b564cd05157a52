// Refuses the chains of client certificates that would cost OpenSSL much time, before it sees them.
//
// Node.js has every signature of a chain checked, even if no trusted authority is at its end. A key with a curve
// of its own can take most of a second merely to be parsed, so X509Certificate is of no use here. Whether a
// certificate is valid and trusted is still decided by OpenSSL alone.

/** RabbitMQ's default allows ten authorities between a client's certificate and the root. */
export const certificatesMax = 12
const exponentBytesMax = 8

const Tag = { integer: 0x02, bitString: 0x03, sequence: 0x30, version: 0xa0 } as const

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
    throw new Error(`the client has sent more than ${certificatesMax} certificates`)
  for (const certificate of certificates) checkKey(keyOf(certificate))
}

/** The SubjectPublicKeyInfo (RFC 5280, 4.1). */
function keyOf(certificate: Buffer): DerReader {
  const fields = new DerReader(certificate).enter().enter()
  if (fields.nextTag === Tag.version) fields.take(Tag.version)
  fields.take(Tag.integer)
  // These are the algorithm of the signature, the issuer, the validity and the subject.
  for (let i = 0; i < 4; i++) fields.take(Tag.sequence)
  return fields.enter()
}

function checkKey(key: DerReader): void {
  const algorithm = key.take(Tag.sequence).toString('hex')
  if (otherKeys.some((pattern) => pattern.test(algorithm))) return
  if (!rsa.test(algorithm))
    throw new Error(
      'a certificate of the client has a type of key, or a curve, that is not allowed',
    )
  const numbers = new DerReader(key.take(Tag.bitString).subarray(1)).enter()
  numbers.take(Tag.integer)
  if (numbers.take(Tag.integer).length > exponentBytesMax)
    throw new Error('a certificate of the client has an RSA key with too large an exponent')
}

/** OpenSSL also takes other encodings of tags and lengths. They are refused, so that both find the same key. */
class DerReader {
  private rest: Buffer

  constructor(bytes: Buffer) {
    this.rest = bytes
  }

  get nextTag(): number | undefined {
    return this.rest[0]
  }

  /** The content of the next element, which must have this tag. */
  take(tag: number): Buffer {
    const { rest } = this
    const [, first = 0] = rest
    const start = first < 0x80 ? 2 : 2 + first - 0x80
    const isDefinite = first !== 0x80 && start <= Math.min(rest.length, 6)
    const end = start + (isDefinite && start > 2 ? rest.readUIntBE(2, start - 2) : first)
    if (this.nextTag !== tag || !isDefinite || end > rest.length)
      throw new Error('a certificate of the client is not in DER format')
    this.rest = rest.subarray(end)
    return rest.subarray(start, end)
  }

  enter(): DerReader {
    return new DerReader(this.take(Tag.sequence))
  }
}
