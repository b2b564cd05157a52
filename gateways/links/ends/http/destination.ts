// A webhook as the destination of a shovel. It retries by itself, so that messages keep their order and
// a failed request is no failed delivery for the source queue.

import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { backoffMs } from '../../../../shared/backoff.ts'
import type { WebhookEnd } from '../../../../shared/links/webhook.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import { FinalError } from '../../runtime/attempt.ts'
import { ConfirmOrder } from '../../runtime/confirm-order.ts'
import type { Destination, DestinationEvents, Settlement } from '../../runtime/ends.ts'
import type { LinkMessage } from '../../runtime/message.ts'
import { WebhookClient } from './client.ts'
import type { Payload } from './payload.ts'
import { payloadOfBatch, payloadOfMessage } from './payload.ts'

/** A batch is sent when it has this size, even if it is not full. */
const batchBytesMax = 512 * 1024

/** Why the source would lose a message if it were rejected now; undefined if it would be dead-lettered. */
export type RejectionGap = (message: LinkMessage) => string | undefined

export async function openWebhook(
  attempt: Attempt,
  end: WebhookEnd,
  shovel: string,
  gapOf: RejectionGap,
): Promise<Destination> {
  const client = new WebhookClient(attempt, end, shovel)
  await client.loadCertificates()
  return new WebhookDestination(attempt, end, client, gapOf)
}

class WebhookDestination implements Destination {
  private readonly attempt: Attempt
  private readonly end: WebhookEnd
  private readonly client: WebhookClient
  private readonly gapOf: RejectionGap
  private readonly closing: AbortController = new AbortController()
  private readonly order: ConfirmOrder
  private events: DestinationEvents | undefined
  private readonly batch: LinkMessage[] = []
  private batchBytes = 0
  private batchTimer: NodeJS.Timeout | undefined
  private requestCount = 0
  private readonly retried: Set<Payload> = new Set()

  constructor(attempt: Attempt, end: WebhookEnd, client: WebhookClient, gapOf: RejectionGap) {
    this.attempt = attempt
    this.end = end
    this.client = client
    this.gapOf = gapOf
    this.order = new ConfirmOrder((count, how) => this.events?.onSettled(count, how))
    setMaxListeners(end.concurrency, this.closing.signal)
    attempt.defer(() => {
      clearTimeout(this.batchTimer)
      this.closing.abort()
    })
  }

  start(events: DestinationEvents): void {
    this.events = events
  }

  isBlocked(): boolean {
    return this.retried.size > 0
  }

  send(message: LinkMessage): boolean {
    const { batchDelayMs, batchSize = 1, concurrency } = this.end
    if (this.requestCount >= concurrency) return false
    this.batch.push(message.copy())
    this.batchBytes += message.size()
    if (this.batch.length >= batchSize || this.batchBytes >= batchBytesMax) this.flush()
    else this.batchTimer ??= setTimeout(() => this.flush(), batchDelayMs)
    return true
  }

  private flush(): void {
    clearTimeout(this.batchTimer)
    this.batchTimer = undefined
    this.batchBytes = 0
    this.deliver(this.batch.splice(0)).catch((error: unknown) => this.attempt.fail(error))
  }

  private async deliver(messages: readonly LinkMessage[]): Promise<void> {
    const { attempt, end, order } = this
    const first = order.sent + 1
    order.sent += messages.length
    this.requestCount++
    const payload =
      end.batchSize === undefined
        ? payloadOfMessage(messages[0] as LinkMessage, end.messageHeaders)
        : payloadOfBatch(messages)
    const settlement = await this.postWithRetries(payload, messages)
    this.requestCount--
    this.retried.delete(payload)
    if (settlement === 'accepted' && !this.isBlocked()) attempt.warning = undefined
    order.settle(first, first + messages.length - 1, settlement)
    this.events?.onReady()
  }

  private async postWithRetries(
    payload: Payload,
    messages: readonly LinkMessage[],
  ): Promise<Settlement> {
    const { attemptsMax, retryDelayMs, retryDelayMsMax, uris } = this.end
    const { signal } = this.closing
    for (let number = 1; ; number++) {
      const failure = await this.client.post(payload, number)
      signal.throwIfAborted()
      if (failure === undefined) return 'accepted'
      const reason = `${uris[0].shown}: ${failure.reason}`
      if (failure.isGone) throw new FinalError(`${reason}, so it wants no more requests`)
      const isLast = number >= attemptsMax
      const gap = isLast ? messages.values().map(this.gapOf).find(Boolean) : undefined
      this.attempt.warn(
        gap
          ? `${reason}. It goes on beyond dest-max-attempts, or messages would be lost: ${gap}`
          : reason,
      )
      if (isLast && gap === undefined) return 'rejected'
      this.retried.add(payload)
      const waitMs = backoffMs(retryDelayMs, number - 1, retryDelayMsMax) * (1 + Math.random() / 5)
      await delay(
        Math.min(Math.max(waitMs, failure.retryAfterMs ?? 0), retryDelayMsMax),
        undefined,
        { signal },
      )
      // The cause may be a certificate that has been renewed meanwhile.
      await this.client.loadCertificates()
      signal.throwIfAborted()
    }
  }
}
