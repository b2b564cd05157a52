// What makes a well-formed shovel go round in a circle, or lose messages. A definition is refused for it. One that
// is stored already is still read, and the running shovel keeps the harm away.

import type { VhostRecord } from '../topology/records.ts'
import type { DeadLetter } from './dead-letter-route.ts'
import { deadLetterGap } from './dead-letter-route.ts'
import { DefinitionError } from './keys.ts'
import type { ShovelDefinition, ShovelDestination, ShovelSource } from './shovel.ts'
import { shovelDefaultVhost } from './shovel.ts'
import type { LinkUri } from './uri.ts'

export const circleText =
  'the shovel leads back into its own source, so its messages would go round for ever'

/** Checks what the definition alone tells. Throws DefinitionError. */
export function checkShovelSafety(shovel: ShovelDefinition): void {
  const sources = new Set(shovel.source.uris.map(placeOf))
  if (hasSameEnds(shovel) && shovel.destination.uris.some((uri) => sources.has(placeOf(uri))))
    throw new DefinitionError(circleText)
  const problem = failuresProblem(shovel, undefined)
  if (problem !== undefined) throw new DefinitionError(problem)
}

/** Whether the shovel would get its own messages again, if both ends were in the same vhost. */
export function hasSameEnds({ destination, source }: ShovelDefinition): boolean {
  const queue = queueOf(source)
  if (queue !== undefined) return queue === queueOf(destination)
  if (!('queue' in source && 'queue' in destination) || destination.queue !== undefined)
    return false
  const key = source.routingKey ?? ''
  const { exchange = source.exchange, routingKey = key } = destination
  return exchange === source.exchange && routingKey === key
}

/** Why a webhook with `dest-max-attempts` cannot be defined. Without `vhosts`, this node's queues are not looked at. */
export function failuresProblem(
  shovel: ShovelDefinition,
  vhosts: ReadonlyMap<string, VhostRecord> | undefined,
): string | undefined {
  const { destination, source } = shovel
  if (destination.protocol !== 'http' || !Number.isFinite(destination.attemptsMax)) return undefined
  const gap = source.uris.map((uri) => failuresGap(shovel, uri, vhosts)).find(Boolean)
  return gap && `with dest-max-attempts, messages that fail would be lost: ${gap}`
}

/** Why a message that a webhook gives up on would be lost; undefined if it would be kept. */
export function failuresGap(
  { destination, source }: ShovelDefinition,
  { host, vhost = shovelDefaultVhost }: LinkUri,
  vhosts: ReadonlyMap<string, VhostRecord> | undefined,
  letter?: DeadLetter,
): string | undefined {
  if (host !== '' || source.protocol === 'amqp10') {
    if (destination.protocol === 'http' && destination.hasRemoteDeadLetters) return undefined
    return 'another broker cannot be asked for its dead-letter exchange; set src-dead-letters to true if the source has one'
  }
  if (source.queue === undefined)
    return 'use src-queue, with a queue that has a dead-letter exchange'
  return vhosts && deadLetterGap(vhosts.get(vhost), source, letter)
}

function queueOf(end: ShovelSource | ShovelDestination): string | undefined {
  if (end.protocol === 'http') return undefined
  if (end.protocol === 'amqp10') return /^\/queues\/(.+)/.exec(end.address)?.[1]
  return end.queue ?? (end.exchange === '' ? end.routingKey : undefined)
}

/** AMQP 1.0 names its vhost by the query parameter `hostname`. */
function placeOf({ host, port, query, vhost = shovelDefaultVhost }: LinkUri): string {
  const name = query.get('hostname')?.replace(/^vhost:/, '') ?? vhost
  return JSON.stringify(host === '' ? [vhost] : [host.toLowerCase(), port, name])
}
