// The records of TLS, and how TLS 1.3 encrypts them (RFC 8446, 5 and 7).

import type { CipherCCMTypes } from 'node:crypto'
import { createDecipheriv, createHmac } from 'node:crypto'

export const RecordType = { changeCipherSpec: 20, alert: 21, handshake: 22, encrypted: 23 } as const
export const recordHeadBytes = 5
/** A message of the handshake begins with its type and three bytes for its length. */
export const messageHeadBytes = 4

const suites: Readonly<Record<string, [cipher: string, keyBytes: number, tagBytes: number]>> = {
  TLS_AES_128_GCM_SHA256: ['aes-128-gcm', 16, 16],
  TLS_AES_256_GCM_SHA384: ['aes-256-gcm', 32, 16],
  TLS_CHACHA20_POLY1305_SHA256: ['chacha20-poly1305', 32, 16],
  TLS_AES_128_CCM_SHA256: ['aes-128-ccm', 16, 16],
  TLS_AES_128_CCM_8_SHA256: ['aes-128-ccm', 16, 8],
}

/** Decrypts the records of one sender, in their order. */
export class RecordDecipher {
  private readonly cipher: string
  private readonly tagBytes: number
  private readonly key: Buffer
  private readonly iv: Buffer
  private count = 0

  constructor(suite: string, secret: Buffer) {
    const found = suites[suite]
    if (found === undefined) throw new Error(`certificates cannot be checked with ${suite}`)
    const [cipher, keyBytes, tagBytes] = found
    this.cipher = cipher
    this.tagBytes = tagBytes
    this.key = expandLabel(secret, 'key', keyBytes)
    this.iv = expandLabel(secret, 'iv', 12)
  }

  /** Undefined if the record is damaged, or was encrypted with another key. */
  open(record: Buffer): { readonly type: number | undefined; readonly body: Buffer } | undefined {
    const { tagBytes: authTagLength } = this
    const nonce = Buffer.from(this.iv)
    nonce.writeInt32BE(nonce.readInt32BE(8) ^ this.count, 8)
    const sealed = record.subarray(recordHeadBytes, -authTagLength)
    try {
      const decipher = createDecipheriv(this.cipher as CipherCCMTypes, this.key, nonce, {
        authTagLength,
      })
        .setAuthTag(record.subarray(-authTagLength))
        .setAAD(record.subarray(0, recordHeadBytes), { plaintextLength: sealed.length })
      const plain = Buffer.concat([decipher.update(sealed), decipher.final()])
      this.count++
      // The real type comes after the body, and is followed by any number of zeros.
      const end = plain.findLastIndex((byte) => byte !== 0)
      return { type: plain[end], body: plain.subarray(0, end) }
    } catch {
      return undefined
    }
  }
}

/** HKDF-Expand-Label, for no more bytes than the secret has. Node.js offers HKDF only with both of its steps. */
export function expandLabel(secret: Buffer, name: string, size: number): Buffer {
  const label = `tls13 ${name}`
  const hmac = createHmac(`sha${secret.length * 8}`, secret).update(
    Buffer.of(0, size, label.length),
  )
  return hmac.update(label).update(Buffer.of(0, 1)).digest().subarray(0, size)
}
