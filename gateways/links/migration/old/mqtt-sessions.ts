// How the old broker shows the MQTT sessions that outlive their connections. Warren lists them. RabbitMQ has only
// their queues, one for each QoS, whose bindings are the subscriptions.

import type { JsonObject } from '../../../../shared/message/json-table.ts'
import { isJsonObject } from '../../../../shared/message/json-table.ts'
import type { MqttSubscription, SessionState } from '../../../host/mqtt-state.ts'
import { untopicToRoutingKey } from '../../../mqtt/mapping/property-mapping.ts'
import { bridgeClientPrefix } from '../../../mqtt/mapping/topic.ts'
import type { OldBroker } from './old-broker.ts'
import { pathOf } from './old-broker.ts'

export interface ListedQueue {
  readonly name: string
  readonly exclusive?: boolean
  readonly messages?: number
  readonly arguments?: JsonObject
}

export interface ListedBinding {
  readonly source: string
  readonly destination: string
  readonly routing_key: string
  readonly properties_key: string
  readonly arguments?: JsonObject
}

export interface WarrenSession {
  readonly client_id: string
  readonly disconnected_at: number | null
  readonly expiry_interval: number | null
  readonly queues: readonly string[]
  readonly subscriptions: readonly {
    readonly name: string
    readonly qos: number
    readonly no_local: boolean
    readonly retain_as_published: boolean
    readonly identifier?: number
  }[]
}

/** RabbitMQ has it since 4.1. Before, nobody else can read the options of a subscription. */
export const optionsArgument = 'x-mqtt-subscription-opts'
const queueOfSession = /^mqtt-subscription-(.*)qos[01]$/s

export function isWarren(product: string): boolean {
  return product.startsWith('Warren')
}

export function showsOptions(product: string): boolean {
  return !/^RabbitMQ (3|4\.0)\./.test(product)
}

/** The sessions of bridges stay, since the bridges themselves move. */
export async function sessionNames(
  old: OldBroker,
  vhost: string,
  product: string,
): Promise<string[]> {
  if (isWarren(product)) {
    const path = `${pathOf('mqtt', 'sessions', vhost)}?columns=client_id,expiry_interval`
    return (await old.get<WarrenSession[]>(path))
      .filter((each) => each.expiry_interval !== 0)
      .map((each) => each.client_id)
      .filter((name) => !name.startsWith(bridgeClientPrefix))
  }
  const lasting = (await old.queues(vhost)).filter(({ exclusive }) => exclusive !== true)
  return [...new Set(lasting.flatMap(({ name }) => queueOfSession.exec(name)?.[1] ?? []))]
}

export function stateOfWarren(session: WarrenSession): SessionState {
  return {
    expirySeconds: session.expiry_interval ?? Infinity,
    leftAt: session.disconnected_at ?? 0,
    hasQueue: session.queues.length > 0,
    subscriptions: session.subscriptions.map((each) => ({
      name: each.name,
      qos: each.qos,
      noLocal: each.no_local,
      retainAsPublished: each.retain_as_published,
      id: each.identifier ?? 0,
    })),
  }
}

export function subscriptionOf(binding: ListedBinding): MqttSubscription {
  const given = binding.arguments?.[optionsArgument]
  const options = isJsonObject(given) ? given : {}
  return {
    name: untopicToRoutingKey(binding.routing_key).replaceAll('*', '+'),
    qos: binding.destination.endsWith('0') ? 0 : 1,
    noLocal: options['no-local'] === true,
    retainAsPublished: options['retain-as-published'] === true,
    id: Number(options['id'] ?? 0),
  }
}
