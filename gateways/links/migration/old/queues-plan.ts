// What the plan of a migration says of the queues, delayed exchanges, shovels and upstreams of a vhost.

import type { DeclaredParameter } from '../../../../shared/definitions/definitions.ts'
import { isServerNamed } from '../../../../shared/links/migration.ts'
import { isJsonObject } from '../../../../shared/message/json-table.ts'
import { purposeArgument } from '../../ends/broker-client.ts'
import { mqttQueue } from './copied.ts'
import type { OldQueue } from './old-broker.ts'
import { lavinmqSession } from './old-broker.ts'
import type { PlannedVhost, VhostPlan } from './vhost-plan.ts'
import { about } from './vhost-plan.ts'

export async function planQueues(vhost: PlannedVhost): Promise<VhostPlan> {
  const { name, old, queues: all } = vhost
  const queues = all.filter(isOrdinary)
  const staying = all.filter((queue) => isBoundToClient(queue) && !isOfMqtt(queue))
  const refusing = queues.filter((each) => /^reject-publish/.test(`${setting(each, 'overflow')}`))
  const delaying = await old.delayingExchanges(name)
  const delayed = delaying.reduce((sum, { messages }) => sum + messages, 0)
  return {
    summary: [],
    differences: [
      ...about(
        'queue',
        queues.filter((queue) => setting(queue, 'message-ttl') !== undefined),
        (names) =>
          `The time to live begins anew for the messages that come over from ${names}, unless their headers tell how long they have waited.`,
      ),
      ...about(
        'queue',
        refusing,
        (names) =>
          `Publishers here are not refused when ${names} (reject-publish) is full. Until finish, all that they publish in this vhost waits for room there.`,
      ),
      ...about(
        'exchange',
        delaying,
        (names) =>
          `Nobody can read delayed messages before their time, so finish waits for those in ${names} (${delayed} now).`,
      ),
      ...linkDifferences(vhost),
    ],
    cannotMove: [
      ...about(
        'queue',
        staying,
        (names) =>
          `Exclusive and server-named queues stay with their clients, who declare them again here: ${names}.`,
      ),
      ...about(
        'session',
        all.filter(({ type }) => type === lavinmqSession),
        (names) =>
          `LavinMQ's MQTT clients have to subscribe again, and their messages stay: ${names}.`,
      ),
    ],
  }
}

/** Whether its messages move as those of a queue. */
export function isOrdinary(queue: OldQueue): boolean {
  const isOfLink = queue.arguments?.[purposeArgument] !== undefined
  return queue.type !== 'stream' && !isOfLink && !isOfMqtt(queue) && !isBoundToClient(queue)
}

function isOfMqtt({ name, type }: OldQueue): boolean {
  return type === lavinmqSession || mqttQueue.test(name)
}

function isBoundToClient({ exclusive, name }: OldQueue): boolean {
  return exclusive === true || isServerNamed(name)
}

function setting(queue: OldQueue, key: string): unknown {
  return queue.arguments?.[`x-${key}`] ?? queue.effective_policy_definition?.[key]
}

function linkDifferences({ address, definitions, name }: PlannedVhost): string[] {
  const ownHosts = [address.url, address.amqp].map((uri) => new URL(uri).hostname)
  const links = definitions.parameters.filter(
    ({ component, vhost }) => vhost === name && !component.endsWith('-set'),
  )
  return [...Map.groupBy(links, ({ component }) => component)].flatMap(([component, some]) => [
    ...about(
      component,
      some,
      (names) => `The old broker runs ${names} until finish, and this one from then on.`,
    ),
    ...about(
      component,
      some.filter((link) =>
        hostsOf(link).some((host) => isLoopback(host) || ownHosts.includes(host)),
      ),
      (names) =>
        `A URI of ${names} names the old broker or its machine, and is copied as it is. Change it there before finish: amqp:// without a host means the broker that runs it.`,
    ),
  ])
}

function hostsOf({ value }: DeclaredParameter): string[] {
  const uris = isJsonObject(value)
    ? ['uri', 'src-uri', 'dest-uri'].flatMap((key) => value[key])
    : []
  return uris.flatMap((uri) => URL.parse(String(uri))?.hostname.toLowerCase() ?? [])
}

function isLoopback(host: string): boolean {
  return /^(localhost|127\.[\d.]+|\[::1\])$/.test(host)
}
