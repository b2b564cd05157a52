// Publishes a will in the name of its client.

import { encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import { topicToRoutingKey } from '../../../shared/message/native-part.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import type { Clock } from '../../host/protocol.ts'
import { PropertyScan } from '../codec/property-scan.ts'
import type { Client } from './client.ts'
import type { Source } from './publishing.ts'
import { Publishing } from './publishing.ts'
import { mayPublish } from './queue-requests.ts'
import type { RetainedStore } from './retained-store.ts'
import type { Attempt } from './retries.ts'
import { hasInternalPermissions } from './session-user.ts'
import type { Will } from './will.ts'

/**
 * `done` gets the will of a CONNECT if its user may publish it. Not every backend can be asked that later. One that is
 * down refuses too, so `refuse` is called for its users, who must not lose their wills without notice.
 */
export function checkWill(
  client: Client,
  will: Will | undefined,
  done: (permitted: Will | undefined) => void,
  refuse: () => void,
): void {
  if (will === undefined) return done(undefined)
  mayPublish(client, will.topic, (allowed) => {
    if (allowed) return done(will)
    if (!hasInternalPermissions(client.bus)) return refuse()
    const fields = { client_id: client.session, topic: will.topic }
    client.host.log.warn('MQTT: a will is dropped, since its user may not publish it', fields)
    done(undefined)
  })
}

/** Returns a function that publishes a will. It is called until it returns true. */
export function willAttempt(
  source: Source,
  bus: BusConnection,
  clock: Clock,
  retained: RetainedStore,
  will: Will,
): Attempt {
  let published = false
  return () => {
    published ||= publishWill(source, bus, clock, retained, will)
    // The ring may have been full, so that the channel still keeps the message.
    return published && bus.retry()
  }
}

/** False means that there is no memory for the message now. */
function publishWill(
  source: Source,
  bus: BusConnection,
  clock: Clock,
  retained: RetainedStore,
  will: Will,
): boolean {
  const publishing = new Publishing(source, clock)
  const topic = encodeUtf8(will.topic)
  if (!publishing.setTopic(topic, 0, topic.length)) return true
  const { payload, properties, qos, retain } = will
  const scan = new PropertyScan()
  scan.scan(properties, 0, properties.length)
  const packet = {
    qos,
    retain,
    packetId: 0,
    idKey: noKey,
    scan,
    bytes: properties,
    propsAt: 0,
    propsSize: properties.length,
    payloadBytes: payload,
    payloadAt: 0,
    payloadSize: payload.length,
  }
  if (!publishing.publish(packet)) return false
  if (retain && source.settings.retained && !retained.refuses(packet)) {
    const { clientId, user, vhost } = bus
    const { exchange } = source.settings
    const key = topicToRoutingKey(will.topic)
    // The check goes with the write, since a gateway that shuts down waits for no answer. Other
    // backends are asked only at CONNECT.
    const check = hasInternalPermissions(bus) ? { clientId, exchange, key, user, vhost } : undefined
    retained.keep(bus, will.topic, packet, () => undefined, check)
  }
  return true
}

const noKey = new Uint8Array(0)
