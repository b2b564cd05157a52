// Reads a request to an HTTP source, and checks that its sender knows the secret.

import { createHmac, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { HttpSourceDefinition } from '../../../shared/links/http-source.ts'
import { signatureOf } from '../../../shared/links/signature.ts'
import { ApiError, badRequest, notAuthorised } from '../api-error.ts'

/** What the headers of a request claim. */
interface Claim {
  readonly id: string
  readonly signatures: readonly string[]
  expected(secret: Uint8Array, body: Buffer): string
}

/** A recorded request cannot be replayed later than this. */
const toleranceSeconds = 300

/** `now` is in milliseconds since 1970. Throws an ApiError. */
export async function readSignedRequest(
  request: IncomingMessage,
  { bodyBytesMax, secrets, signature }: HttpSourceDefinition,
  now: number,
): Promise<{ readonly id: string; readonly body: Buffer }> {
  const claim = signature === 'github' ? githubClaim(request) : standardClaim(request, now)
  const body = await readBody(request, bodyBytesMax)
  const given = claim.signatures.map((text) => Buffer.from(text))
  const isSigned = secrets.some((secret) => {
    const expected = Buffer.from(claim.expected(secret, body))
    return given.some((each) => each.length === expected.length && timingSafeEqual(each, expected))
  })
  if (!isSigned) throw notAuthorised('the signature does not match the body and the secret')
  return { id: claim.id, body }
}

function standardClaim(request: IncomingMessage, now: number): Claim {
  const id = headerOf(request, 'webhook-id')
  const timestamp = headerOf(request, 'webhook-timestamp')
  // With a fraction, the beginning of a signed body could be passed off as a part of the timestamp.
  if (!/^\d+$/.test(timestamp) || Math.abs(now / 1000 - Number(timestamp)) > toleranceSeconds) {
    throw notAuthorised(
      `webhook-timestamp must be the seconds since 1970, within ${toleranceSeconds} of the broker's clock`,
    )
  }
  // For the same reason, the specification allows no dot here.
  if (id.includes('.')) throw notAuthorised('webhook-id must not contain a dot')
  return {
    id,
    signatures: headerOf(request, 'webhook-signature').split(' '),
    expected: (secret, body) => signatureOf(secret, id, timestamp, body),
  }
}

function githubClaim(request: IncomingMessage): Claim {
  return {
    id: headerOf(request, 'x-github-delivery'),
    signatures: [headerOf(request, 'x-hub-signature-256')],
    expected: (secret, body) => `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`,
  }
}

function headerOf({ headers }: IncomingMessage, name: string): string {
  const value = headers[name]
  if (typeof value === 'string' && value !== '') return value
  throw notAuthorised(`the header ${name} is missing`)
}

function readBody(request: IncomingMessage, bytesMax: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let size = 0
    const onData = (chunk: Buffer): void => {
      size += chunk.length
      chunks.push(chunk)
      if (size <= bytesMax) return
      // The rest is read and dropped, since most clients look for an answer only when they have sent all.
      request.off('data', onData)
      chunks.length = 0
      reject(new ApiError(413, 'payload_too_large', `this source takes at most ${bytesMax} bytes`))
    }
    request.on('data', onData)
    request.on('end', () => resolve(Buffer.concat(chunks)))
    request.on('error', () => reject(badRequest('the request was aborted')))
  })
}
