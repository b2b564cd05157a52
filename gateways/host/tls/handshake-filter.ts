// Finds the certificates in what the peer of a TLS socket sends, and holds their last record back until they are checked.

import type { TLSSocket } from 'node:tls'
import { checkChain } from './chain-limits.ts'
import { messageHeadBytes, RecordDecipher, RecordType, recordHeadBytes } from './tls-records.ts'

const MessageType = { certificate: 11, finished: 20, compressedCertificate: 25 } as const
const recordTypes: readonly unknown[] = Object.values(RecordType)
const none: Buffer = Buffer.alloc(0)
const malformed = 'the handshake is malformed'
/** Early data usually has up to 16 KiB, which are 14 records if each has to fit into a packet. */
const skippedRecordsMax = 32

export class HandshakeFilter {
  /** What is not checked yet. OpenSSL has to get it when the handshake is over. */
  held: Buffer = none
  /** The peer's secret for a handshake of TLS 1.3, once OpenSSL has told it. */
  secret: Buffer | undefined
  private readonly socket: TLSSocket
  private decipher: RecordDecipher | undefined
  /** The beginning of a message. */
  private begun: Buffer = none
  private skippedRecords = 0
  private hasChangedCipher = false
  private isFinished = false

  constructor(socket: TLSSocket) {
    this.socket = socket
  }

  /**
   * Returns what OpenSSL may have now. When it has had that, another call may return more.
   * Throws an Error with the reason if the peer is refused.
   */
  filter(bytes: Buffer = none): Buffer {
    const passed: Buffer[] = []
    let rest = Buffer.concat([this.held, bytes])
    while (rest.length >= recordHeadBytes) {
      const [type] = rest
      if (!recordTypes.includes(type)) throw new Error('the other side does not speak TLS')
      // A server's records follow right behind its hello, from which OpenSSL learns their secret.
      if (type === RecordType.encrypted && this.secret === undefined && passed.length > 0) break
      const end = recordHeadBytes + rest.readUInt16BE(3)
      if (end > rest.length) break
      const record = rest.subarray(0, end)
      if (this.isFinished || this.mayPass(record)) passed.push(record)
      else if (++this.skippedRecords > skippedRecordsMax)
        throw new Error('the handshake has too many records that cannot be decrypted')
      rest = rest.subarray(end)
    }
    this.held = rest
    return Buffer.concat(passed)
  }

  private mayPass(record: Buffer): boolean {
    const [type] = record
    const body = record.subarray(recordHeadBytes)
    // In TLS 1.2, such a record has data that the peer sends right behind its handshake.
    if (type === RecordType.encrypted)
      return this.socket.getProtocol() === 'TLSv1.2' || this.decrypt(record)
    if (type === RecordType.changeCipherSpec) {
      // OpenSSL would skip an empty one. After any other, it takes no certificates that are not encrypted.
      if (body.length !== 1 || this.begun.length > 0) throw new Error(malformed)
      this.hasChangedCipher = true
    } else if (type === RecordType.handshake && !this.hasChangedCipher) {
      if (this.decipher !== undefined) throw new Error(malformed)
      this.readMessages(body, false)
    }
    return true
  }

  /** False if that fails, as it does for early data, which a server that takes none has to skip. */
  private decrypt(record: Buffer): boolean {
    if (this.secret === undefined) return false
    if (this.decipher === undefined && this.begun.length > 0) throw new Error(malformed)
    this.decipher ??= new RecordDecipher(this.socket.getCipher().standardName, this.secret)
    const opened = this.decipher.open(record)
    if (opened?.type === RecordType.handshake) this.readMessages(opened.body, true)
    return opened !== undefined
  }

  private readMessages(bytes: Buffer, isTls13: boolean): void {
    let rest = Buffer.concat([this.begun, bytes])
    while (rest.length >= messageHeadBytes) {
      const [type] = rest
      const end = messageHeadBytes + rest.readUIntBE(1, 3)
      if (end > rest.length) break
      if (type === MessageType.compressedCertificate) throw new Error(malformed)
      if (type === MessageType.certificate)
        checkChain(certificatesIn(rest.subarray(messageHeadBytes, end), isTls13))
      if (type === MessageType.finished && isTls13) this.isFinished = true
      rest = rest.subarray(end)
    }
    this.begun = rest
  }
}

/** TLS 1.3 has a context before the list, and extensions after each certificate (RFC 8446, 4.4.2). */
function certificatesIn(message: Buffer, isTls13: boolean): Buffer[] {
  let rest = message
  const take = (lengthBytes: number): Buffer => {
    const end = lengthBytes + (rest.length < lengthBytes ? 0 : rest.readUIntBE(0, lengthBytes))
    if (end > rest.length) throw new Error(malformed)
    const field = rest.subarray(lengthBytes, end)
    rest = rest.subarray(end)
    return field
  }
  if (isTls13) take(1)
  rest = take(3)
  const certificates: Buffer[] = []
  while (rest.length > 0) {
    certificates.push(take(3))
    if (isTls13) take(2)
  }
  return certificates
}
