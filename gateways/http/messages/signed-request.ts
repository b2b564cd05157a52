// Reads a request to an HTTP source, and checks that its sender knows the secret.

import { createHmac, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { HttpSourceDefinition } from '../../../shared/links/http-source.ts'
import { signatureOf } from '../../../shared/links/signature.ts'
import { notAuthorised } from '../api-error.ts'
import type { UnverifiedBodies } from './unverified-bodies.ts'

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
  bodies: UnverifiedBodies,
): Promise<{ readonly id: string; readonly body: Buffer }> {
  const claim = signature === 'github' ? githubClaim(request) : standardClaim(request, now)
  const body = await bodies.read(request, bodyBytesMax)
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
