// Collects what a shard has for `amq.rabbitmq.event` and `amq.rabbitmq.log`, until dispatch/system-publisher.ts sends
// it. While nothing is bound to an exchange, nothing is made for it.

import type { ClientChange } from '../../../shared/bus/client-change.ts'
import { clientEventNames } from '../../../shared/bus/client-change.ts'
import type { ControlOp } from '../../../shared/bus/control.ts'
import { Alarm } from '../../../shared/bus/link.ts'
import type { LogLine } from '../../../shared/bus/mail.ts'
import type { Config } from '../../../shared/config/schema.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { explanationOf } from '../../../shared/errors.ts'
import { boundedName } from '../../../shared/login-names.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { tableToJson } from '../../../shared/message/json-table.ts'
import type { ExchangeRecord, QueueRecord } from '../../../shared/topology/records.ts'
import type { SystemExchange } from '../../../shared/topology/system-exchanges.ts'
import { eventExchangeOf, logExchangeOf } from '../../../shared/topology/system-exchanges.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { SystemEntry } from '../../model/message/system-entry.ts'
import { eventEntry, logEntry } from '../../model/message/system-entry.ts'
import { eventsOf, policyEventOf } from '../../model/topology/change-events.ts'

export interface SystemMessage {
  readonly exchange: ExchangeRecord
  readonly key: string
  /** It is encoded only when it is sent, since one change can make thousands of events. */
  readonly encode: () => SystemEntry
}

interface Surroundings {
  readonly topology: Topology
  readonly nodeName: string
  readonly clock: { readonly wall: number }
}

/** RabbitMQ's name for the broker, where no user has acted. */
export const internalUser = 'rmq-internal'
const waitingMax = 50_000

export class SystemOutbox {
  readonly waiting: SystemMessage[] = []
  /** Events that have found no room. Lines of the log are not counted, since that count is logged. */
  droppedEvents = 0
  private readonly around: Surroundings
  private readonly config: Config
  private readonly events: SystemExchange | undefined
  private readonly log: SystemExchange | undefined
  private alarms = 0

  constructor(around: Surroundings, config: Config) {
    this.around = around
    this.config = config
    this.events = eventExchangeOf(config)
    this.log = logExchangeOf(config)
  }

  get wantsEvents(): boolean {
    return this.bound(this.events) !== undefined
  }

  onEvent(key: string, facts: JsonObject): void {
    const exchange = this.bound(this.events)
    if (exchange === undefined) return
    const time = Math.floor(this.around.clock.wall)
    const isAmqp10 = this.config['event_exchange.protocol'] === 'amqp_1_0'
    if (!this.add({ exchange, key, encode: () => eventEntry(facts, time, isAmqp10) }))
      this.droppedEvents++
  }

  /** Has to be called before the change is applied. */
  onChange(change: TopologyChange, user: string): void {
    if (!this.wantsEvents) return
    const hasValues = this.config['event_exchange.runtime_parameters.include_value']
    for (const [key, facts] of eventsOf(this.around.topology, change, hasValues))
      this.onEvent(key, { ...facts, user_who_performed_action: user })
  }

  onPolicyApplied(queue: QueueRecord, user: string): void {
    if (!this.wantsEvents) return
    const [key, facts] = policyEventOf(queue)
    this.onEvent(key, { ...facts, user_who_performed_action: user })
  }

  onClient(change: ClientChange, givenName: string | undefined): void {
    const { user, vhost } = change
    this.onEvent(clientEventNames[change.change], {
      ...clientFacts(change, givenName),
      user,
      vhost,
      node: this.around.nodeName,
      user_who_performed_action: user,
    })
  }

  onLogin(login: Extract<ControlOp, { op: 'authenticate' }>, refusal: Refusal | undefined): void {
    if (!this.wantsEvents) return
    this.onEvent(`user.authentication.${refusal === undefined ? 'success' : 'failure'}`, {
      connection_type: 'network',
      name: boundedName(login.user),
      peer_host: login.address,
      protocol: protocolNames[login.protocol] ?? login.protocol,
      auth_mechanism: login.mechanism,
      error: refusal && explanationOf(refusal),
    })
  }

  /** `alarms` are the bits of `Alarm` as they are now. */
  onAlarms(alarms: number): void {
    if (alarms === this.alarms) return
    for (const [source, bit] of Object.entries(Alarm)) {
      if (((alarms ^ this.alarms) & bit) === 0) continue
      const key = (alarms & bit) === 0 ? 'alarm.cleared' : 'alarm.set'
      this.onEvent(key, { source, node: this.around.nodeName })
    }
    this.alarms = alarms
  }

  onLogLine(line: LogLine): void {
    const exchange = this.bound(this.log)
    if (exchange !== undefined)
      this.add({ exchange, key: line.level, encode: () => logEntry(line) })
  }

  private add(message: SystemMessage): boolean {
    return this.waiting.length < waitingMax && this.waiting.push(message) > 0
  }

  private bound(wanted: SystemExchange | undefined): ExchangeRecord | undefined {
    const exchange =
      wanted && this.around.topology.vhosts.get(wanted.vhost)?.exchanges.get(wanted.name)
    return exchange !== undefined && exchange.outbound.size > 0 ? exchange : undefined
  }
}

/** As RabbitMQ prints them. */
const protocolNames: Readonly<Record<string, string>> = {
  amqp091: '{0,9,1}',
  amqp10: '{1,0}',
  mqtt310: "{'MQTT',{3,1,0}}",
  mqtt311: "{'MQTT',{3,1,1}}",
  mqtt50: "{'MQTT',{5,0}}",
}

/** Consumers of events join them by `pid`, `connection` and `channel`, so those have names in place of Erlang's pids. */
function clientFacts(change: ClientChange, givenName: string | undefined): JsonObject {
  const { connection } = change
  if ('protocol' in change) {
    const [, peer_host, peerPort, host, port] = /^(.+):(\d+) -> (.+):(\d+)$/.exec(connection) ?? []
    return {
      pid: connection,
      name: connection,
      ...(port && { peer_host, peer_port: Number(peerPort), host, port: Number(port) }),
      protocol: protocolNames[change.protocol] ?? change.protocol,
      user_provided_name: givenName,
    }
  }
  const channel = `${connection} (${change.channel ?? 1})`
  if (!('queue' in change))
    return { pid: channel, name: channel, connection, number: change.channel }
  return {
    consumer_tag: change.tag,
    exclusive: change.exclusive,
    ack_required: !change.noAck,
    channel,
    queue: change.queue,
    prefetch_count: change.prefetch,
    arguments: tableToJson(change.arguments),
  }
}
