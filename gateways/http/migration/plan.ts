// The plan of a migration: what will move, how long that takes, and what an operator has to know before.

import { planMqtt } from '../../links/migration/old/mqtt-plan.ts'
import { isOrdinary, planQueues } from '../../links/migration/old/queues-plan.ts'
import { planStreams } from '../../links/migration/old/streams-plan.ts'
import type { PlannedVhost, VhostPlan, VhostPlanner } from '../../links/migration/old/vhost-plan.ts'
import type { Api } from '../api.ts'
import type { Json } from '../lists/list.ts'
import { readNodeStatus } from '../node-status.ts'
import { count, digits, duration } from '../problems/words.ts'
import { shownAddress } from './address.ts'
import { clientsThere } from './clients.ts'
import { findDifferences } from './differences.ts'
import type { Source } from './source.ts'
import { linkedProtocols } from './source.ts'
import type { Survey } from './survey.ts'

const planners: readonly VhostPlanner[] = [planQueues, planStreams, planMqtt]

const messagesPerSecond = 15_000
const megabytesPerSecond = 50

export async function planOf(api: Api, source: Source, found: Survey): Promise<Json> {
  const { facts, old } = source
  const { definitions, obstacles } = found
  const clients = await clientsThere(old, facts.vhosts)
  const differences = await findDifferences(api, source, found, clients)
  const cannotMove: string[] = []
  const vhosts: Json[] = []
  const all = { messages: 0, bytes: 0 }
  for (const name of facts.vhosts) {
    const queues = await old.queues(name, ['effective_policy_definition'])
    const { product } = facts
    const { settings, topology: here } = api
    const vhost = { name, old, address: facts, product, definitions, queues, here, settings }
    const parts = await Promise.all(planners.map((planner) => planner(vhost)))
    const inVhost = (line: string): string =>
      facts.vhosts.length > 1 ? `Vhost '${name}': ${line}` : line
    differences.push(...parts.flatMap((part) => part.differences).map(inVhost))
    cannotMove.push(...parts.flatMap((part) => part.cannotMove).map(inVhost))
    vhosts.push(renderVhost(vhost, parts))
    all.messages += sumOf(queues, 'messages')
    all.bytes += sumOf(queues, 'message_bytes')
  }
  const seconds = Math.ceil(
    Math.max(all.messages / messagesPerSecond, all.bytes / (megabytesPerSecond * 1e6)),
  )
  const byProtocol = Map.groupBy(clients, ({ protocol }) => protocol)
  return {
    from: shownAddress(facts.url),
    product: facts.product,
    listeners: Object.fromEntries(
      linkedProtocols.map((each) => [each, facts[each] && shownAddress(facts[each])]),
    ),
    vhosts,
    seconds,
    estimate: `Moving ${count(all.messages, 'message')} takes about ${duration(seconds * 1000)}, assuming ${digits(messagesPerSecond)} messages or ${megabytesPerSecond} MB a second.`,
    clients: Object.fromEntries([...byProtocol].map(([protocol, some]) => [protocol, some.length])),
    differences: [...(await diskWarnings(api, all.bytes)), ...differences],
    cannot_move: cannotMove,
    obstacles,
  }
}

function renderVhost(
  { definitions, name, queues: all }: PlannedVhost,
  parts: readonly VhostPlan[],
): Json {
  const queues = all.filter(isOrdinary)
  return {
    vhost: name,
    users: definitions.permissions.filter(({ vhost }) => vhost === name).length,
    queues: queues.length,
    messages: sumOf(queues, 'messages'),
    bytes: sumOf(queues, 'message_bytes'),
    also: parts.flatMap(({ summary }) => summary),
  }
}

function sumOf(queues: PlannedVhost['queues'], field: 'messages' | 'message_bytes'): number {
  return queues.reduce((sum, queue) => sum + (queue[field] ?? 0), 0)
}

async function diskWarnings({ host }: Api, bytes: number): Promise<string[]> {
  const { diskFree, diskLimit } = await readNodeStatus(host)
  const room = Math.max(0, diskFree - diskLimit)
  const megabytes = (size: number): string => `${digits(Math.ceil(size / 1e6))} MB`
  return bytes > room
    ? [
        `The disk here is too small: the messages have ${megabytes(bytes)}, and publishers are blocked after ${megabytes(room)} more.`,
      ]
    : []
}
