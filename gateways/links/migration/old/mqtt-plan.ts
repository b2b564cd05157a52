// What the plan of a migration says of the MQTT sessions and retained messages of a vhost.

import { sessionName } from '../../../../shared/message/mqtt-session-name.ts'
import { fieldOf, integerOf } from '../../../../shared/message/value.ts'
import { directQueue, sessionQueue } from '../../../mqtt/mapping/topic.ts'
import { mqttQueue } from './copied.ts'
import { isWarren, optionsArgument, sessionNames, showsOptions } from './mqtt-sessions.ts'
import type { OldQueue } from './old-broker.ts'
import { pathOf } from './old-broker.ts'
import type { PlannedVhost, VhostPlan } from './vhost-plan.ts'
import { about } from './vhost-plan.ts'

export async function planMqtt(vhost: PlannedVhost): Promise<VhostPlan> {
  const { name, old, product, queues } = vhost
  const names = (await sessionNames(old, name, product)).filter(
    (each) => sessionName(each) === each,
  )
  const own = new Set(names.flatMap((each) => [directQueue(each), sessionQueue(each)]))
  const messages = queues.reduce(
    (sum, each) => sum + (own.has(each.name) ? (each.messages ?? 0) : 0),
    0,
  )
  const left = queues.filter((each) => isLeft(each) && !own.has(each.name))
  const rest = await (isWarren(product) ? planFromWarren : planFromRabbitmq)(
    vhost,
    names.length > 0,
  )
  return {
    summary: [
      ...(names.length === 0
        ? []
        : [`${counted(names.length, 'MQTT session')} with ${counted(messages, 'message')}`]),
      ...rest.summary,
    ],
    differences: [...aboutSettings(vhost), ...rest.differences],
    cannotMove: [
      ...about(
        'queue',
        left,
        (listed) =>
          `What MQTT keeps in ${listed} stays there: delayed wills, unfinished exchanges of QoS 2, the backlogs of bridges, and sessions whose client ids are too long.`,
      ),
      ...rest.cannotMove,
    ],
  }
}

function isLeft({ exclusive, messages = 0, name }: OldQueue): boolean {
  return mqttQueue.test(name) && exclusive !== true && messages > 0
}

function aboutSettings({ definitions, name, settings }: PlannedVhost): string[] {
  const exchange = settings['mqtt.exchange']
  const expirySeconds = settings['mqtt.max_session_expiry_interval_seconds']
  const isOfSession = (vhost: string, queue: string): boolean =>
    vhost === name && /^mqtt-subscription-.*qos[01]$/s.test(queue)
  const others = definitions.bindings.filter(
    (each) => isOfSession(each.vhost, each.destination) && each.source !== exchange,
  )
  const longer = definitions.queues.filter(
    (each) =>
      isOfSession(each.vhost, each.name) &&
      Number(integerOf(fieldOf(each.arguments, 'x-expires')) ?? Infinity) > expirySeconds * 1000,
  )
  return [
    ...about(
      'exchange',
      others.map(({ source }) => ({ name: source })),
      (listed) =>
        `MQTT sessions there are bound to ${listed}, but mqtt.exchange is '${exchange}' here. Set it alike before the start.`,
    ),
    ...about(
      'queue',
      longer,
      (listed) =>
        `MQTT sessions last at most ${counted(expirySeconds, 'second')} offline here (mqtt.max_session_expiry_interval_seconds), and may last longer there: ${listed}.`,
    ),
  ]
}

async function planFromWarren(
  { name, old }: PlannedVhost,
  hasSessions: boolean,
): Promise<VhostPlan> {
  const { total_count: retained } = await old.get<{ total_count: number }>(
    `${pathOf('mqtt', 'retained', name)}?page=1&page_size=1`,
  )
  const difference =
    'MQTT messages come from the old broker by AMQP 0-9-1: QoS 2 becomes QoS 1, and dots in a topic become slashes unless a filter spells them out. Until finish, subscribers there get the same of what is published here, and filters with dots may miss it.'
  return {
    summary: retained === 0 ? [] : [counted(retained, 'retained message')],
    differences: hasSessions || retained > 0 ? [difference] : [],
    cannotMove: [],
  }
}

async function planFromRabbitmq(vhost: PlannedVhost, hasSessions: boolean): Promise<VhostPlan> {
  const { address, definitions, name, product } = vhost
  const hasMqtt = product.startsWith('RabbitMQ') && (hasSessions || address.mqtt !== undefined)
  const unreadable = definitions.bindings.filter(
    (each) =>
      each.vhost === name &&
      mqttQueue.test(each.destination) &&
      fieldOf(each.arguments, 'x-binding-key') !== undefined &&
      (!showsOptions(product) || fieldOf(each.arguments, optionsArgument) === undefined),
  )
  const retained =
    address.mqtt === undefined
      ? 'No retained message moves, since the old broker has no MQTT listener that this node knows of.'
      : 'RabbitMQ cannot list its retained messages. Those move whose exact topic a client subscribes to here before finish, or is bound there at finish.'
  const expiry =
    'RabbitMQ does not tell when an MQTT client has left, so the expiry of its session begins anew.'
  return {
    summary: [],
    differences: hasSessions ? [expiry] : [],
    cannotMove: [
      ...(hasMqtt ? [retained] : []),
      ...about(
        'queue',
        unreadable.map(({ destination }) => ({ name: destination })),
        (listed) =>
          `The old broker does not show the options and identifiers of MQTT 5 subscriptions for ${listed}. Their filters and QoS move.`,
      ),
    ],
  }
}

function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`
}
