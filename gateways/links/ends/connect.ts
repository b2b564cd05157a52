// Connects to the broker that a URI names.

import { randomInt } from 'node:crypto'
import type { LinkUri } from '../../../shared/links/uri.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { connectAmqp091 } from './amqp091/client.ts'
import type { BrokerClient } from './broker-client.ts'
import { connectLocal } from './local/client.ts'

export function connectBroker(
  attempt: Attempt,
  uri: LinkUri,
  defaultVhost: string,
): Promise<BrokerClient> {
  const vhost = uri.vhost ?? defaultVhost
  return uri.host === '' ? connectLocal(attempt, vhost, uri) : connectAmqp091(attempt, uri, vhost)
}

/** The URIs of one end. It begins with any of them, and goes on to the next when one does not work. */
export class UriRotation {
  private readonly uris: readonly LinkUri[]
  private index: number
  private hasFailed = false

  constructor(uris: readonly LinkUri[]) {
    this.uris = uris
    this.index = randomInt(uris.length)
  }

  /** The one that was tried last. */
  current(): LinkUri {
    return this.uris[this.index] as LinkUri
  }

  async open<T>(open: (uri: LinkUri) => Promise<T>): Promise<T> {
    if (this.hasFailed) this.index = (this.index + 1) % this.uris.length
    this.hasFailed = true
    const opened = await open(this.current())
    this.hasFailed = false
    return opened
  }
}
