// The real client of the stream protocol.

import { createRequire } from 'node:module'
import type * as Streams from 'rabbitmq-stream-js-client'

/** The package's types say ESM, but its code is CommonJS. */
export const streams = createRequire(import.meta.url)('rabbitmq-stream-js-client') as typeof Streams

export function connectAsGuest(port: number, hostname = '127.0.0.1'): Promise<Streams.Client> {
  return streams.connect({ hostname, port, username: 'guest', password: 'guest', vhost: '/' })
}
