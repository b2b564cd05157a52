// Sends the requests of a webhook, over connections that are kept open.

import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { Agent, request, STATUS_CODES } from 'node:http'
import { Agent as TlsAgent } from 'node:https'
import { signatureOf } from '../../../../shared/links/signature.ts'
import type { WebhookEnd } from '../../../../shared/links/webhook.ts'
import { warrenVersion } from '../../../../shared/version.ts'
import { createTlsAgent } from '../../../host/tls/outgoing-tls.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import { explainSocketError, tlsOptionsOf } from '../dial.ts'
import { guardedLookup } from '../egress.ts'
import type { Payload } from './payload.ts'
import { headerValue } from './payload.ts'

export interface Failure {
  /** It quotes nothing of the answer, so that a webhook cannot be used to read from internal servers. */
  readonly reason: string
  /** What the header Retry-After asks for. */
  readonly retryAfterMs?: number
  /** The receiver has said that it wants no more requests. */
  readonly isGone?: boolean
}

export class WebhookClient {
  private readonly attempt: Attempt
  private readonly end: WebhookEnd
  private readonly shovel: string
  private readonly agent: Agent

  constructor(attempt: Attempt, end: WebhookEnd, shovel: string) {
    this.attempt = attempt
    this.end = end
    this.shovel = headerValue(shovel)
    const lookup = guardedLookup(end.uris[0], attempt.host.settings['links.allowed_addresses'])
    const options = { keepAlive: true, lookup }
    this.agent = end.uris[0].isTls ? createTlsAgent(options, attempt.host.pace) : new Agent(options)
    attempt.defer(() => this.agent.destroy())
  }

  /** Reads the files that the URL names. Throws if one is missing. */
  async loadCertificates(): Promise<void> {
    if (this.agent instanceof TlsAgent)
      Object.assign(this.agent.options, await tlsOptionsOf(this.end.uris[0]))
  }

  /** Resolves to undefined if the receiver has accepted the payload. */
  post(payload: Payload, attemptNumber: number): Promise<Failure | undefined> {
    const { agent } = this
    const {
      path,
      timeoutMs,
      uris: [{ host, isTls, port }],
    } = this.end
    const headers = this.headersOf(payload, attemptNumber)
    return new Promise((resolve) => {
      const sent = request({
        method: 'POST',
        protocol: isTls ? 'https:' : 'http:',
        host,
        port,
        path,
        headers,
        agent,
      })
      const timer = setTimeout(
        () => sent.destroy(new Error(`no answer within ${timeoutMs} ms`)),
        timeoutMs,
      )
      let answer: IncomingMessage | undefined
      let error: NodeJS.ErrnoException = new Error('the connection was closed')
      sent.on('response', (response) => {
        answer = response.resume()
      })
      sent.on('error', (thrown) => {
        error = thrown
      })
      sent.on('close', () => {
        clearTimeout(timer)
        // A server may close an idle connection just when it is used again. That counts as no attempt.
        const wasStale = sent.reusedSocket && error.code === 'ECONNRESET'
        if (answer !== undefined) resolve(failureOf(answer, this.attempt.host.wall()))
        else if (wasStale && this.attempt.ending === undefined)
          resolve(this.post(payload, attemptNumber))
        else resolve({ reason: explainSocketError(error) })
      })
      sent.end(payload.body)
    })
  }

  private headersOf({ body, headers, id }: Payload, attemptNumber: number): OutgoingHttpHeaders {
    const timestamp = String(Math.floor(this.attempt.host.wall() / 1000))
    const signatures = this.end.secrets.map((secret) => signatureOf(secret, id, timestamp, body))
    return {
      ...headers,
      'user-agent': `Warren/${warrenVersion}`,
      'x-shovel': this.shovel,
      'x-attempt': attemptNumber,
      ...this.end.headers,
      'webhook-id': id,
      'webhook-timestamp': timestamp,
      ...(signatures.length > 0 && { 'webhook-signature': signatures.join(' ') }),
    }
  }
}

function failureOf({ headers, statusCode = 0 }: IncomingMessage, now: number): Failure | undefined {
  if (statusCode >= 200 && statusCode < 300) return undefined
  const after = headers['retry-after'] ?? ''
  const hint = headers.location === undefined ? '' : ', and redirects are not followed'
  return {
    reason: `it has answered ${statusCode} (${STATUS_CODES[statusCode] ?? 'unknown'})${hint}`,
    isGone: statusCode === 410,
    retryAfterMs: (/^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - now) || 0,
  }
}
