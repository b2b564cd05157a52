// The stored offsets and publishing ids of a stream, as the HTTP API of the old broker lists them.

import type { OldBroker } from './old-broker.ts'
import { OldBrokerError, pathOf } from './old-broker.ts'

export interface OldTracking {
  readonly offsets?: Readonly<Record<string, number>>
  readonly writers?: Readonly<Record<string, number>>
}

/** Undefined if the broker lists none: RabbitMQ needs a plugin and its statistics for that. */
export async function trackingOf(
  old: OldBroker,
  vhost: string,
  stream: string,
): Promise<OldTracking | undefined> {
  try {
    return await old.get<OldTracking>(pathOf('stream', vhost, stream, 'tracking'))
  } catch (error) {
    if (error instanceof OldBrokerError && [400, 404, 405].includes(error.status ?? 0))
      return undefined
    throw error
  }
}
