// Reads the request for a replay: where the messages go, and the offsets of its range.

import type { FastifyRequest } from 'fastify'
import type { CommandOf } from '../../../shared/bus/commands.ts'
import type { StreamSpan } from '../../../shared/bus/stream-commands.ts'
import type { Api, Query } from '../api.ts'
import { bodyOf } from '../api.ts'
import { badRequest, noSuch, wrongField } from '../api-error.ts'
import { requireTexts, shortTextOf } from '../body-fields.ts'
import type { QueueName } from './queue-name.ts'
import { instantOf } from './stream-contents.ts'

type Replay = CommandOf<'replayStream'>

/** One end of a range. A time is in milliseconds since 1970. */
interface Bound {
  readonly kind: 'offset' | 'time'
  readonly value: number
}

/** Other jobs have these. To pass over one would replay more than was meant, or to another place. */
const foreignFields = ['count', 'ids', 'positions', 'mark', 'destination_uri']

export async function replayOf(
  api: Api,
  request: FastifyRequest,
  stream: QueueName,
): Promise<Replay> {
  const json = bodyOf(request)
  const foreign = foreignFields.find((field) => json[field] !== undefined)
  if (foreign !== undefined) throw badRequest(`a replay has no field ${foreign}`)
  const to = await destinationOf(api, request, json)
  const filter = filterOf(json['filter'])
  return { op: 'replayStream', ...stream, to, filter, ...(await rangeOf(api, stream, json)) }
}

/** Throws a 401 unless the user may publish there. */
async function destinationOf(
  api: Api,
  request: FastifyRequest,
  json: Query,
): Promise<Replay['to']> {
  const { destination, exchange, routing_key: key } = json
  if ((destination === undefined) === (exchange === undefined))
    throw badRequest('give either destination, which is a queue, or exchange')
  if (exchange === undefined) {
    if (key !== undefined) throw badRequest('routing_key can only be given with exchange')
    await api.checkAccess(request, 'exchange', '', 'write')
    return { queue: requireTexts(json, ['destination']).destination }
  }
  const given = requireTexts(json, ['exchange']).exchange
  const name = given === 'amq.default' ? '' : given
  // The permission comes first, so that nobody can find out which names exist.
  await api.checkAccess(request, 'exchange', name, 'write')
  const found = api.openVhostOf(request).exchanges.get(name)
  if (found === undefined) throw noSuch('exchange', name)
  const routingKey = key === undefined || key === null ? undefined : shortTextOf(key, 'routing_key')
  if (routingKey === undefined) await api.checkEveryKey(request, found, 'write')
  else await api.checkKey(request, found, routingKey, 'write')
  return { exchangeId: found.id, routingKey }
}

function filterOf(value: unknown): string[] | undefined {
  if (value === undefined) return undefined
  const values: unknown[] = [value].flat()
  if (values.length > 0 && values.every((each) => typeof each === 'string')) return values
  throw wrongField('filter', 'a list of one or more filter values', value)
}

/** Offsets have to be in the stream. Times may lie outside, and there may be no message between them. */
async function rangeOf(
  api: Api,
  stream: QueueName,
  json: Query,
): Promise<Pick<Replay, 'from' | 'end'>> {
  const [from, to] = [boundOf(json, 'from'), boundOf(json, 'to')]
  if (from !== undefined && from.kind === to?.kind && from.value > to.value)
    throw badRequest(`from (${json['from']}) comes after to (${json['to']})`)
  const span = await api.command({ op: 'peekStream', ...stream, count: 0 })
  checkOffset(from, 'from', span)
  checkOffset(to, 'to', span)
  const offsetAt = async (kind: Bound['kind'], value: number): Promise<number> => {
    if (kind === 'offset') return value
    const since = Math.max(0, value)
    const found = await api.command({ op: 'peekStream', ...stream, since, count: 1, bytes: 0 })
    return found.items[0]?.offset ?? found.end
  }
  return {
    from: from === undefined ? span.first : await offsetAt(from.kind, from.value),
    end: to === undefined ? span.end : await offsetAt(to.kind, to.value + 1),
  }
}

function boundOf(json: Query, field: string): Bound | undefined {
  const given = json[field]
  if (given === undefined) return undefined
  const text = typeof given === 'object' ? '' : String(given)
  if (/^\d+$/.test(text)) return { kind: 'offset', value: Number(text) }
  const value = instantOf(text)
  if (value !== undefined) return { kind: 'time', value }
  throw wrongField(field, 'an offset, or a time with its zone such as 2026-01-31T12:00:00Z', given)
}

function checkOffset(bound: Bound | undefined, field: string, { end, first }: StreamSpan): void {
  if (bound?.kind !== 'offset' || (bound.value >= first && bound.value < end)) return
  const has = first === end ? 'is empty' : `has the offsets ${first} to ${end - 1}`
  throw badRequest(`${field} is ${bound.value}, but the stream ${has}`)
}
