// Waits for the first message of a TLS client. It costs the server a new key and a signature, so the thread
// has to choose when OpenSSL gets it. Until then a socket takes none of OpenSSL's memory either.

import type { Socket } from 'node:net'
import type { TlsPlan } from '../listener-plan.ts'
import { messageHeadBytes, RecordType, recordHeadBytes } from './tls-records.ts'

export interface HelloEvents {
  /** The socket is paused, and all that it has sent is still to be read. */
  onHello(): void
  /** The same for a client that does not speak TLS. Without this, such a client fails. */
  readonly onPlain: (() => void) | undefined
  /** The socket is destroyed. */
  onFailure(reason: string): void
}

/** Reads from a paused socket until its ClientHello is complete, or until it has sent something else. */
export function awaitClientHello(socket: Socket, plan: TlsPlan, events: HelloEvents): void {
  let chunks: Buffer[] = []
  let size = 0
  let wanted = 1
  const stop = (): void => {
    clearTimeout(timer)
    socket.off('data', onData).off('end', onEnd).off('close', onEnd)
  }
  const fail = (reason: string): void => {
    stop()
    socket.destroy()
    events.onFailure(reason)
  }
  const onEnd = (): void => fail('ECONNRESET')
  const onData = (chunk: Buffer): void => {
    chunks.push(chunk)
    size += chunk.length
    if (size < wanted) return
    const bytes = Buffer.concat(chunks)
    chunks = [bytes]
    // No protocol of ours begins with this byte.
    const isTls = bytes[0] === RecordType.handshake
    const onComplete = isTls ? events.onHello : events.onPlain
    if (onComplete === undefined) return fail('the client does not speak TLS')
    if (isTls) wanted = helloSize(bytes)
    if (wanted > plan.handshakeBytesMax) return fail('the ClientHello is malformed or too large')
    if (size < wanted) return
    stop()
    socket.pause().unshift(bytes)
    onComplete()
  }
  const timer = setTimeout(fail, plan.handshakeMs, 'ERR_TLS_HANDSHAKE_TIMEOUT').unref()
  socket.on('data', onData).on('end', onEnd).on('close', onEnd).resume()
}

/**
 * How many bytes the records of the first message take, or at least, if it is not complete. A client may cut
 * it into any number of records. It is infinite if one of them is empty or of another type.
 */
function helloSize(bytes: Buffer): number {
  const head = Buffer.alloc(messageHeadBytes)
  let at = 0
  let got = 0
  for (;;) {
    const bodyBytes = got < messageHeadBytes ? 0 : head.readUIntBE(1, 3)
    const missing = messageHeadBytes + bodyBytes - got
    if (missing <= 0) return at
    if (at < bytes.length && bytes[at] !== RecordType.handshake) return Number.POSITIVE_INFINITY
    const from = at + recordHeadBytes
    if (from > bytes.length) return from + missing
    at = from + bytes.readUInt16BE(at + 3)
    if (at === from) return Number.POSITIVE_INFINITY
    if (at > bytes.length) return Math.max(at, from + missing)
    if (got < messageHeadBytes) bytes.copy(head, got, from, at)
    got += at - from
  }
}
