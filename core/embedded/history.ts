// The record of what clients have published.

import type { MessageContent } from '../../shared/bus/message-content.ts'
import type { Message, MessageFilter, PublishedMessage } from './api.ts'
import { checkOptions } from './arguments.ts'
import { messageOf } from './message.ts'

export interface Publish extends MessageContent {
  readonly vhost: string
  readonly queues: readonly string[]
  readonly isRouted: boolean
}

export const filterKeys: readonly (keyof MessageFilter)[] = [
  'vhost',
  'exchange',
  'routingKey',
  'queue',
]

/** The record ends at this size. Each message counts with its body and `overheadBytes`. */
const bytesMax = 256 * 1024 * 1024
const overheadBytes = 1024

export class History {
  private publishes: Publish[] = []
  private bytes = 0

  add(publish: Publish): void {
    this.bytes += publish.bodySize + overheadBytes
    if (this.bytes <= bytesMax) this.publishes.push(publish)
    else this.publishes = []
  }

  published(filter: MessageFilter): PublishedMessage[] {
    return this.find(filter).map((each) =>
      Object.assign(messageOf(each), { queues: [...each.queues] }),
    )
  }

  unroutable(filter: MessageFilter): Message[] {
    return this.find(filter)
      .filter(({ isRouted }) => !isRouted)
      .map(messageOf)
  }

  clear(): void {
    this.publishes = []
    this.bytes = 0
  }

  private find(filter: MessageFilter): Publish[] {
    checkOptions(filter, filterKeys)
    // A part of the record could make a wrong test pass.
    if (this.bytes > bytesMax) {
      throw new Error(
        'the record of published messages has outgrown 256 MiB; reset() or purge() begins a new one',
      )
    }
    return this.publishes.filter((publish) => matches(filter, publish))
  }
}

export function matches(
  { vhost, exchange, routingKey, queue }: MessageFilter,
  publish: Publish,
): boolean {
  return (
    (vhost === undefined || vhost === publish.vhost) &&
    (exchange === undefined || exchange === publish.exchange) &&
    (routingKey === undefined || routingKey === publish.routingKey) &&
    (queue === undefined || publish.queues.includes(queue))
  )
}
