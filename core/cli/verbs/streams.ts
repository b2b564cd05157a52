// What is in a stream, how far its consumers have come, and its replay.

import { intervalMs } from '../../../shared/stream/interval.ts'
import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { CliError, exitCodes, usageError } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Argument, Call, Option, Verb } from '../verb.ts'
import { followJob, positiveOption, rateOption, searchOption } from './job-progress.ts'
import type { MessageFeed } from './message-feed.ts'
import { batch, idleMs } from './message-feed.ts'
import { numberFrom } from './number-argument.ts'
import { itemsOf, numberAt } from './overview.ts'

const stream: Argument = { name: 'stream', choices: 'queues' }
export const sinceOption: Option = {
  value: 'time',
  about: 'a time with its zone, as 2026-01-31T12:00:00Z, or an interval before now, as 10m',
}

export const streamVerbs: readonly Verb[] = [
  {
    name: 'list_stream_offsets',
    about: 'list the offset and lag of the connected consumers of a stream, and its stored offsets',
    arguments: [stream],
    run: async (call, name = '') => {
      const found = await offsetsOf(call, name, 'limit=10000')
      const connected = itemsOf(found['consumers']).map((each) => ({
        ...each,
        kind: 'connected',
        name: each['name'] ?? each['consumer_tag'],
      }))
      const stored = itemsOf(found['stored_offsets']).map((each) => ({ ...each, kind: 'stored' }))
      const columns = ['kind', 'name', 'next_offset', 'lag', 'connection_name']
      return { columns, rows: [...connected, ...stored] }
    },
  },
  {
    name: 'stream_size',
    about: 'print the size of a stream, and its first and last offset',
    arguments: [stream],
    run: async (call, name = '') => ({
      columns: ['messages', 'bytes', 'first_offset', 'last_offset'],
      rows: [await offsetsOf(call, name, 'limit=0')],
    }),
  },
  {
    name: 'reset_stream_offset',
    about: 'make the consumer of a name go on at another offset; it must not be connected',
    arguments: [
      stream,
      { name: 'name', about: 'under which the offset is stored' },
      {
        name: 'offset',
        about: 'of the next message that it gets, or first or end',
        optional: true,
      },
    ],
    options: {
      since: sinceOption,
      expect: { value: 'offset', about: 'refuse unless it would go on at this offset now' },
    },
    examples: [
      'reset_stream_offset events billing 1200',
      'reset_stream_offset events billing --since 1h',
    ],
    run: async (call, streamName = '', name = '', offset = '') => {
      if ((offset === '') === (call.option('since') === undefined))
        throw usageError('give either an offset or --since')
      const found = await offsetsOf(
        call,
        streamName,
        `limit=10000&name=${encodeURIComponent(name)}`,
      )
      const stored = itemsOf(found['stored_offsets']).find((each) => each['name'] === name)
      if (stored === undefined)
        throw new CliError(`the stream '${streamName}' has no offset of '${name}'`, exitCodes.data)
      const next = await offsetAt(call, streamName, offset, found)
      const expected = numberFrom(0, call.option('expect') ?? String(stored['next_offset']))
      const body = { name, next_offset: next, expected, stream_id: found['stream_id'] }
      await call.api.post(`${pathOf(call, streamName)}/reset-offset`, body)
      const text = `'${name}' goes on at offset ${next} instead of ${expected}.`
      return { text: next === 0 ? `${text} ${atZero}` : text, value: body }
    },
  },
  {
    name: 'replay',
    about: 'copy a part of a stream to a queue or an exchange',
    arguments: [stream, { name: 'queue', choices: 'queues', optional: true }],
    options: {
      from: {
        value: 'place',
        about: `the first offset, or ${sinceOption.about} (the oldest message)`,
      },
      to: {
        value: 'place',
        about: 'the last offset or time, which is included (the newest message)',
      },
      exchange: { value: 'name', about: 'publish the messages there, in place of a queue' },
      'routing-key': { value: 'key', about: 'with --exchange (each message keeps its own)' },
      search: searchOption,
      filter: {
        value: 'value',
        many: true,
        about: 'only messages that have this in the header x-stream-filter-value',
      },
      rate: rateOption,
    },
    examples: [
      'replay events billing --from 1200 --to 1500',
      'replay events --exchange orders --from 2h --to 90m --rate 500',
    ],
    run: async (call, name = '', queue = '') => {
      if ((queue === '') !== call.has('exchange'))
        throw usageError('give either a queue or --exchange')
      const at = `${pathOf(call, name)}/replay`
      const job = await call.api.post(at, {
        destination: queue || undefined,
        exchange: call.option('exchange'),
        routing_key: call.option('routing-key'),
        from: boundOf(call.option('from')),
        to: boundOf(call.option('to')),
        search: call.option('search'),
        filter: call.has('filter') ? call.all('filter') : undefined,
        rate: positiveOption(call, 'rate'),
      })
      return followJob(call, at, job as Item)
    },
  },
]

const atZero =
  'Its stored offset is removed, so a consumer that asks for a certain offset or time, or uses the stream protocol, begins where its program says.'

/** Prints the last `count` messages of a stream, and then all that come. */
export async function tailStream(
  call: Call,
  name: string,
  feed: MessageFeed,
  count: number,
): Promise<void> {
  let from = -count
  while (!feed.ended.aborted) {
    const page = await call.api.item(`${pathOf(call, name)}/peek?from=${from}&count=${batch}`)
    feed.show(itemsOf(page['items']))
    from = Number(page['next'] ?? endOf(page))
    if (page['next'] === undefined && !feed.ended.aborted) await pause(idleMs, feed.ended)
  }
}

function pathOf({ vhost }: Call, name: string): string {
  return path`/queues/${vhost}/${name}`
}

function offsetsOf(call: Call, name: string, query: string): Promise<Item> {
  return call.api.item(`${pathOf(call, name)}/offsets?${query}`)
}

/** The offset that the next new message will get. */
function endOf(span: Item): number {
  return Number(span['last_offset'] ?? -1) + 1
}

/** The part of the query of `peek` that says where to begin. */
export function startOf({ option }: Call, position: string): Record<string, string> {
  const time = option('since')
  if (time === undefined) return { from: position || '0' }
  if (position !== '') throw usageError('give either an offset or --since')
  return { since: String(timeAgo(time) ?? time) }
}

/** An offset or a time is passed on as it is. */
function boundOf(place: string | undefined): string | undefined {
  const time = place === undefined ? undefined : timeAgo(place)
  return time === undefined ? place : new Date(time).toISOString()
}

/** In milliseconds since 1970; undefined if the text is no interval. */
function timeAgo(interval: string): number | undefined {
  const ms = intervalMs(interval)
  return ms === undefined ? undefined : Math.max(0, Date.now() - ms)
}

async function offsetAt(call: Call, name: string, offset: string, span: Item): Promise<number> {
  if (offset === 'first') return numberAt(span, 'first_offset')
  if (offset === 'end') return endOf(span)
  if (offset !== '') return numberFrom(0, offset)
  const query = new URLSearchParams({ ...startOf(call, ''), count: '1' })
  const page = await call.api.item(`${pathOf(call, name)}/peek?${query}`)
  return Number(itemsOf(page['items'])[0]?.['offset'] ?? endOf(page))
}
