// What our open tells the client. Client libraries turn features on and off by it, so the names are
// those of RabbitMQ.

import { hostname } from 'node:os'
import type { AmqpMap } from '../../../shared/amqp10/value.ts'
import { symbol, utf8 } from '../../../shared/amqp10/value.ts'
import { nodeNameOn } from '../../../shared/node-name.ts'
import type { Amqp10Settings } from './settings.ts'

/** We support link pairs (for management), targets without an address, and `x-opt-delivery-time`. */
export const CAPABILITIES: readonly string[] = [
  'LINK_PAIR_V1_0',
  'ANONYMOUS-RELAY',
  'DELAYED_DELIVERY',
]

/**
 * The properties of our open. In one that precedes a refusal, the reason stands behind the version.
 * RabbitMQ's Python client (rabbitmq-amqp-python-client) cannot read such a version and raises with
 * the whole text; without it the client would count the close as a lost connection and connect anew,
 * for ever. Other libraries find the version's number or do not look.
 */
export function serverProperties(settings: Amqp10Settings, refusal: string | undefined): AmqpMap {
  const texts: Readonly<Record<string, string>> = {
    node: nodeName(),
    cluster_name: settings.clusterName,
    copyright: 'Copyright the authors of Warren',
    information: 'Licensed under the Apache License 2.0',
    platform: `Node.js ${process.versions.node}`,
    product: settings.product,
    version: refusal === undefined ? settings.version : `${settings.version} (${refusal})`,
  }
  return Object.entries(texts).map(([key, value]) => [symbol(key), utf8(value)])
}

/** The name of this node, as the leader of its queues. */
export function nodeName(): string {
  return nodeNameOn(hostname())
}

/** The vhost that the hostname in a client's open selects. */
export function vhostOf(hostname: string | undefined, settings: Amqp10Settings): string {
  return hostname?.startsWith('vhost:') === true
    ? hostname.slice('vhost:'.length)
    : settings.defaultVhost
}
