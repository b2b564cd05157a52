// Follows the messages of an exchange through a temporary queue, and prints them as they come.

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Call } from '../verb.ts'
import { itemsOf } from './overview.ts'

/** How long to wait after a look that found nothing more. */
export const idleMs = 250
/** How many messages one look gives at most. */
export const batch = 100

/** Prints messages until a signal comes or the output is closed, or as many as `--count` says. */
export class MessageFeed {
  readonly ended: AbortSignal
  readonly #call: Call
  readonly #end: AbortController
  readonly #lineOf: (message: Item) => string
  #left: number

  constructor(call: Call, lineOf: (message: Item) => string) {
    this.#call = call
    this.#end = new AbortController()
    this.ended = this.#end.signal
    this.#lineOf = lineOf
    this.#left = Number(call.option('count') ?? Number.POSITIVE_INFINITY)
    if (!(this.#left > 0)) throw usageError('--count is a number from 1')
    const end = (): void => this.#end.abort()
    process.once('SIGINT', end).once('SIGTERM', end).once('SIGHUP', end)
    process.stdout.on('error', end)
  }

  show(messages: readonly Item[]): void {
    for (const message of messages.slice(0, this.#left)) {
      this.#call.print(this.#call.has('json') ? JSON.stringify(message) : this.#lineOf(message))
    }
    this.#left -= messages.length
    if (this.#left <= 0) this.#end.abort()
  }

  /**
   * Shows what the exchange gives to a queue with these bindings, each message as `read` makes it. The
   * broker deletes the queue if this program is killed.
   */
  async follow(
    exchange: string,
    keys: readonly string[],
    read: (message: Item) => Item = (message) => message,
  ): Promise<void> {
    const { api, vhost } = this.#call
    const queue = `warren.tail.${crypto.randomUUID()}`
    const at = path`/queues/${vhost}/${queue}`
    await api.put(at, {
      durable: true,
      auto_delete: false,
      arguments: { 'x-queue-type': 'classic', 'x-expires': 60_000, 'x-max-length': 10_000 },
    })
    try {
      const binding = path`/bindings/${vhost}/e/${exchange}/q/${queue}`
      for (const key of keys) await api.post(binding, { routing_key: key, arguments: {} })
      while (!this.ended.aborted) {
        const taken = { count: batch, ackmode: 'ack_requeue_false', encoding: 'auto' }
        const messages = itemsOf(await api.post(`${at}/get`, taken))
        this.show(messages.map(read))
        if (messages.length < batch && !this.ended.aborted) await pause(idleMs, this.ended)
      }
    } finally {
      await api.delete(at)
    }
  }
}

/** The time of day and the words, in one line. */
export function timedLine(...words: readonly string[]): string {
  return [new Date().toISOString().slice(11, 23), ...words].join('  ')
}

/** The body of a message, so that it can do nothing to the terminal. */
export function payloadOf(message: Item): string {
  const { payload, payload_encoding: encoding } = message
  if (encoding === 'base64') return `(${Number(message['payload_bytes'] ?? 0)} bytes) ${payload}`
  // Control characters in a message are none for the terminal.
  return JSON.stringify(String(payload)).slice(1, -1).replaceAll('\\"', '"')
}
