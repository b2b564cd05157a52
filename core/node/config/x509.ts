// Issues X.509 certificates (RFC 5280) with P-256 keys. Node.js makes the keys and the signatures, but
// has nothing that puts a certificate together, so its few fields are encoded here (DER).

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
import { addressBytes } from '../../shared/addresses.ts'
import { Tag } from '../../shared/der-tags.ts'

/** Both in PEM format. */
export interface Issued {
  readonly certificate: string
  readonly key: string
}

/** Object identifiers, encoded. */
const oids = {
  commonName: '550403',
  subjectKeyIdentifier: '551d0e',
  keyUsage: '551d0f',
  subjectAltName: '551d11',
  basicConstraints: '551d13',
  authorityKeyIdentifier: '551d23',
  extKeyUsage: '551d25',
  serverAuth: '2b06010505070301',
  clientAuth: '2b06010505070302',
  ecdsaWithSha256: '2a8648ce3d040302',
} as const

const hourMs = 3_600_000

interface KeyPair {
  readonly publicKey: KeyObject
  readonly privateKey: KeyObject
}

export class Authority {
  readonly certificate: string
  private readonly name: string
  private readonly keys: KeyPair
  private readonly validity: Buffer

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
    this.name = name
    this.keys = keys
    this.validity = sequence(time(validFrom), time(validTo))
    const yes = der(Tag.boolean, Buffer.of(0xff))
    const signsCertificates = der(Tag.bitString, Buffer.of(2, 0b100))
    this.certificate = this.sign(this.name, this.keys.publicKey, [
      extension('basicConstraints', sequence(yes), yes),
      extension('keyUsage', signsCertificates, yes),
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
    usages: readonly (keyof typeof oids)[],
    ...extensions: Buffer[]
  ): Issued {
    const { privateKey, publicKey } = newKeys()
    const all = [extension('extKeyUsage', sequence(...usages.map(oid))), ...extensions]
    return {
      certificate: this.sign(name, publicKey, all),
      key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    }
  }

  private sign(subject: string, key: KeyObject, extensions: readonly Buffer[]): string {
    const algorithm = sequence(oid('ecdsaWithSha256'))
    const keyIds = [
      extension('subjectKeyIdentifier', der(Tag.octetString, idOf(key))),
      extension(
        'authorityKeyIdentifier',
        sequence(der(Tag.keyIdentifier, idOf(this.keys.publicKey))),
      ),
    ]
    const body = sequence(
      der(Tag.version, der(Tag.integer, Buffer.of(2))),
      der(Tag.integer, Buffer.of(1), randomBytes(15)),
      algorithm,
      nameOf(this.name),
      this.validity,
      nameOf(subject),
      bytesOf(key),
      der(Tag.extensions, sequence(...keyIds, ...extensions)),
    )
    const signature = der(Tag.bitString, Buffer.of(0), sign('sha256', body, this.keys.privateKey))
    return new X509Certificate(sequence(body, algorithm, signature)).toString()
  }
}

function alternativeNames(hosts: readonly string[]): Buffer {
  const names = hosts.map((host) => {
    const address = addressBytes(host)
    return address ? der(Tag.ipAddress, address) : der(Tag.dnsName, Buffer.from(host))
  })
  return extension('subjectAltName', sequence(...names))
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

function nameOf(commonName: string): Buffer {
  return sequence(
    der(Tag.set, sequence(oid('commonName'), der(Tag.utf8String, Buffer.from(commonName)))),
  )
}

function extension(name: keyof typeof oids, value: Buffer, critical: Buffer = Buffer.of()): Buffer {
  return sequence(oid(name), critical, der(Tag.octetString, value))
}

/** Years have two digits until 2049, and four from then on. */
function time(ms: number): Buffer {
  const text = new Date(ms).toISOString().replaceAll(/[-:T]|\.\d+/g, '')
  return text < '2050'
    ? der(Tag.utcTime, Buffer.from(text.slice(2)))
    : der(Tag.generalizedTime, Buffer.from(text))
}

function oid(name: keyof typeof oids): Buffer {
  return der(Tag.oid, Buffer.from(oids[name], 'hex'))
}

function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(Tag.sequence, ...parts)
}

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const digits: number[] = []
  for (let rest = content.length; rest > 0; rest >>= 8) digits.unshift(rest & 0xff)
  const length = content.length < 0x80 ? [content.length] : [0x80 | digits.length, ...digits]
  return Buffer.concat([Buffer.of(tag, ...length), content])
}
