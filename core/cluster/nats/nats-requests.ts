// Sends requests over a connection to a nats-server, and matches the answers.

import { randomUUID } from 'node:crypto'
import type { NatsConnection } from './nats-connection.ts'
import type { NatsMessage } from './nats-reader.ts'

/** Bounds of the timeout for a request. It grows while answers are slow, or a slow disk would commit nothing. */
const answerMs = 250
const answerMaxMs = 4000
/** It also shrinks with time, since an idle feed gets no answers, and would need seconds to notice a dead server. */
const halfLifeMs = 1000
const nobodyListens = 'NATS/1.0 503'

export class NatsRequests {
  private readonly connection: NatsConnection
  private readonly inbox: string = `_INBOX.${randomUUID()}`
  private readonly waiting: Map<string, (answer: NatsMessage | undefined) => void> = new Map()
  private count = 0
  private slowness = { timeoutMs: 0, at: 0 }

  constructor(connection: NatsConnection) {
    this.connection = connection
    connection.subscribe(`${this.inbox}.*`, (message) => {
      // The subject ends in the time of the request, so an answer that comes too late counts too.
      const { subject } = message
      const at = performance.now()
      const tookMs = at - Number(subject.slice(subject.lastIndexOf('-') + 1))
      const timeoutMs = Math.min(answerMaxMs, Math.max(2 * tookMs, 0.9 * this.timeoutMs))
      if (!Number.isNaN(tookMs)) this.slowness = { timeoutMs, at }
      this.waiting.get(subject)?.(message)
    })
  }

  private get timeoutMs(): number {
    const { timeoutMs, at } = this.slowness
    return Math.max(answerMs, timeoutMs / 2 ** ((performance.now() - at) / halfLifeMs))
  }

  /** Undefined if there is no answer in time, or nobody who could give one. */
  send(
    subject: string,
    body: Uint8Array | string,
    { header, ms }: { header?: string; ms?: number } = {},
  ): Promise<NatsMessage | undefined> {
    this.count++
    const reply = `${this.inbox}.${this.count}-${ms === undefined ? Math.floor(performance.now()) : 'fixed'}`
    return new Promise((resolve) => {
      const end = (answer: NatsMessage | undefined): void => {
        clearTimeout(timer)
        this.waiting.delete(reply)
        resolve(answer?.header.startsWith(nobodyListens) ? undefined : answer)
      }
      // If this thread was held up, the answer may be in the socket, which is read before an immediate.
      const timer = setTimeout(
        () => setImmediate(end, undefined),
        Math.max(ms ?? 0, this.timeoutMs),
      )
      this.waiting.set(reply, end)
      this.connection.publish(subject, body, reply, header)
    })
  }
}

export function jsonOf<T>({ data }: NatsMessage): T {
  return JSON.parse(data.toString())
}
