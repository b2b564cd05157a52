// Issues X.509 certificates (RFC 5280) with P-256 keys. Node.js makes the keys and the signatures, but
// has nothing that puts a certificate together, so its few fields are encoded here (DER).

import type { KeyObject } from 'node:crypto'
import { createHash, generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto'
import { addressBytes } from '../../shared/addresses.ts'

/** Both in PEM format. */
export interface Issued {
  readonly certificate: string
  readonly key: string
}

const Tag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  keyIdentifier: 0x80,
  dnsName: 0x82,
  ipAddress: 0x87,
  version: 0xa0,
  extensions: 0xa3,
} as const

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

export class Authority {
  readonly certificate: string
  private readonly name = `Warren development CA ${randomBytes(4).toString('hex')}`
  private readonly keys = newKeys()
  private readonly days: number

  /** It and its certificates are valid for `days`. */
  constructor(days: number) {
    this.days = days
    const yes = der(Tag.boolean, Buffer.of(0xff))
    const signsCertificates = der(Tag.bitString, Buffer.of(2, 0b100))
    this.certificate = this.sign(this.name, this.keys.publicKey, [
      extension('basicConstraints', sequence(yes), yes),
      extension('keyUsage', signsCertificates, yes),
    ])
  }

  forServer(hosts: readonly string[]): Issued {
    const names = hosts.map((host) => {
      const address = addressBytes(host)
      return address ? der(Tag.ipAddress, address) : der(Tag.dnsName, Buffer.from(host))
    })
    return this.issue('Warren', 'serverAuth', extension('subjectAltName', sequence(...names)))
  }

  forClient(commonName: string): Issued {
    return this.issue(commonName, 'clientAuth')
  }

  private issue(name: string, usage: keyof typeof oids, ...extensions: Buffer[]): Issued {
    const { privateKey, publicKey } = newKeys()
    const all = [extension('extKeyUsage', sequence(oid(usage))), ...extensions]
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
      // It is valid a little earlier, for clients whose clocks are behind.
      sequence(time(Date.now() - hourMs), time(Date.now() + this.days * 24 * hourMs)),
      nameOf(subject),
      bytesOf(key),
      der(Tag.extensions, sequence(...keyIds, ...extensions)),
    )
    const signature = der(Tag.bitString, Buffer.of(0), sign('sha256', body, this.keys.privateKey))
    return new X509Certificate(sequence(body, algorithm, signature)).toString()
  }
}

function newKeys(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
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
