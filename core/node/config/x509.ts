// Issues X.509 certificates (RFC 5280) with P-256 keys. Node.js makes the keys and the signatures, but
// has nothing that puts a certificate together.

import type { KeyObject } from 'node:crypto'
import {
  createECDH,
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import { createRequire } from 'node:module'
import { isIP } from 'node:net'
import type * as Schema from '@peculiar/asn1-schema'
import type * as X509 from '@peculiar/asn1-x509'

/** Both in PEM format. */
export interface Issued {
  readonly certificate: string
  readonly key: string
}

const commonNameId = '2.5.4.3'
const ecdsaWithSha256Id = '1.2.840.10045.4.3.2'

const hourMs = 3_600_000

interface KeyPair {
  readonly publicKey: KeyObject
  readonly privateKey: KeyObject
}

export class Authority {
  readonly certificate: string
  private readonly name: string
  private readonly keys: KeyPair
  private readonly validity: X509.Validity

  /** A new authority. It and its certificates are valid for `days`. */
  static forDevelopment(days: number): Authority {
    const name = `Warren development CA ${randomBytes(4).toString('hex')}`
    // It is valid a little earlier, for clients whose clocks are behind.
    return new Authority(name, newKeys(), Date.now() - hourMs, Date.now() + days * 24 * hourMs)
  }

  /** The same authority for all who have the 32 bytes of `seed`. It is valid whatever their clocks say. */
  static forCluster(seed: Buffer): Authority {
    return new Authority('Warren cluster CA', keysFrom(seed), 0, Date.UTC(9999, 11, 31, 23, 59, 59))
  }

  private constructor(name: string, keys: KeyPair, validFrom: number, validTo: number) {
    const x509 = loadLibrary()
    this.name = name
    this.keys = keys
    this.validity = new x509.Validity({
      notBefore: new Date(validFrom),
      notAfter: new Date(validTo),
    })
    this.certificate = this.sign(this.name, this.keys.publicKey, [
      extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true }), true),
      extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign), true),
    ])
  }

  forServer(hosts: readonly string[]): Issued {
    return this.issue('Warren', ['serverAuth'], alternativeNames(hosts))
  }

  /** For a node that both accepts and opens connections. */
  forPeer(host: string): Issued {
    return this.issue('Warren', ['serverAuth', 'clientAuth'], alternativeNames([host]))
  }

  forClient(commonName: string): Issued {
    return this.issue(commonName, ['clientAuth'])
  }

  private issue(
    name: string,
    usages: readonly ('serverAuth' | 'clientAuth')[],
    ...extensions: X509.Extension[]
  ): Issued {
    const { privateKey, publicKey } = newKeys()
    const x509 = loadLibrary()
    const usage = new x509.ExtendedKeyUsage(usages.map((each) => x509[`id_kp_${each}`]))
    const all = [extension(x509.id_ce_extKeyUsage, usage), ...extensions]
    return {
      certificate: this.sign(name, publicKey, all),
      key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    }
  }

  private sign(subject: string, key: KeyObject, extensions: readonly X509.Extension[]): string {
    const x509 = loadLibrary()
    const { AsnConvert } = x509
    const algorithm = new x509.AlgorithmIdentifier({ algorithm: ecdsaWithSha256Id })
    const keyIdentifier = new x509.KeyIdentifier(idOf(this.keys.publicKey))
    const body = new x509.TBSCertificate({
      version: x509.Version.v3,
      serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
      signature: algorithm,
      issuer: nameOf(this.name),
      validity: this.validity,
      subject: nameOf(subject),
      subjectPublicKeyInfo: AsnConvert.parse(bytesOf(key), x509.SubjectPublicKeyInfo),
      extensions: new x509.Extensions([
        extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(idOf(key))),
        extension(
          x509.id_ce_authorityKeyIdentifier,
          new x509.AuthorityKeyIdentifier({ keyIdentifier }),
        ),
        ...extensions,
      ]),
    })
    const signature = sign('sha256', Buffer.from(AsnConvert.serialize(body)), this.keys.privateKey)
    const certificate = new x509.Certificate({
      tbsCertificate: body,
      signatureAlgorithm: algorithm,
      signatureValue: Uint8Array.from(signature).buffer,
    })
    return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString()
  }
}

let library: (typeof Schema & typeof X509) | undefined

/** An import would be loaded by every start, since the build joins this file with the command line. */
function loadLibrary(): typeof Schema & typeof X509 {
  library ??= {
    ...(createRequire(import.meta.url)('@peculiar/asn1-schema') as typeof Schema),
    ...(createRequire(import.meta.url)('@peculiar/asn1-x509') as typeof X509),
  }
  return library
}

function alternativeNames(hosts: readonly string[]): X509.Extension {
  const { GeneralName, id_ce_subjectAltName, SubjectAlternativeName } = loadLibrary()
  // A certificate has no place for the zone of an IPv6 address.
  const names = hosts.map(
    (host) =>
      new GeneralName(isIP(host) ? { iPAddress: host.replace(/%.*/, '') } : { dNSName: host }),
  )
  return extension(id_ce_subjectAltName, new SubjectAlternativeName(names))
}

function keysFrom(seed: Buffer): KeyPair {
  // Without its highest bit, the number is below the order of the curve.
  const secret = Buffer.of(seed.readUInt8() & 0x7f, ...seed.subarray(1))
  const curve = createECDH('prime256v1')
  curve.setPrivateKey(secret)
  const point = curve.getPublicKey()
  const [x, y] = [point.toString('base64url', 1, 33), point.toString('base64url', 33)]
  const key = { kty: 'EC', crv: 'P-256', x, y, d: secret.toString('base64url') }
  const privateKey = createPrivateKey({ format: 'jwk', key })
  return { privateKey, publicKey: createPublicKey(privateKey) }
}

function newKeys(): KeyPair {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' })
}

function bytesOf(key: KeyObject): Buffer {
  return key.export({ type: 'spki', format: 'der' })
}

function idOf(key: KeyObject): Buffer {
  return createHash('sha256').update(bytesOf(key)).digest().subarray(0, 20)
}

function nameOf(commonName: string): X509.Name {
  const x509 = loadLibrary()
  const value = new x509.AttributeValue({ utf8String: commonName })
  const attribute = new x509.AttributeTypeAndValue({ type: commonNameId, value })
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])])
}

function extension(extnID: string, value: object, critical = false): X509.Extension {
  const { AsnConvert, Extension, OctetString } = loadLibrary()
  return new Extension({
    extnID,
    critical,
    extnValue: new OctetString(AsnConvert.serialize(value)),
  })
}
