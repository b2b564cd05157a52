// Operations on queues that only Warren has: look at messages, move them, and stop deliveries for a while.

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import type { Argument, Call, Options, Result, Verb } from '../verb.ts'
import {
  followJob,
  positiveOption,
  rateOption,
  searchOption,
  showProgress,
} from './job-progress.ts'
import { awaitShovel } from './links.ts'
import { numberFrom } from './number-argument.ts'
import { itemsOf, numberAt } from './overview.ts'
import { sinceOption, startOf } from './streams.ts'

const pageCountMax = 1000

const queue: Argument = { name: 'queue', choices: 'queues' }
const jobOptions: Options = {
  id: { value: 'id', many: true, about: 'only this message, as peek prints its id' },
  search: searchOption,
  count: { value: 'number', about: 'how many messages (all that are there now)' },
  rate: rateOption,
}

export const queueControlVerbs: readonly Verb[] = [
  {
    name: 'peek',
    about: 'print or search the messages of a queue or a stream without taking them',
    arguments: [
      queue,
      {
        name: 'position',
        about: 'where to begin (the next to be delivered); in a stream, an offset',
        optional: true,
      },
    ],
    options: {
      count: { value: 'number', about: 'how many messages (10; with --search, all matches)' },
      search: searchOption,
      since: { ...sinceOption, about: `in a stream, begin at ${sinceOption.about}` },
      properties: { about: 'also print their properties and headers' },
    },
    examples: [
      'peek orders',
      'peek orders --count 100 --json',
      'peek orders.failed --search A-1042 --properties',
      'peek events --since 10m',
    ],
    run: peek,
  },
  ...['pause', 'resume'].map(
    (action): Verb => ({
      name: `${action}_queue`,
      about:
        action === 'pause'
          ? 'stop deliveries to consumers; the queue still accepts messages'
          : 'continue deliveries after pause_queue',
      arguments: [queue],
      run: async ({ api, vhost }, name = '') => {
        await api.put(path`/queues/${vhost}/${name}/${action}`)
        return undefined
      },
    }),
  ),
  {
    name: 'redrive',
    about: 'send dead letters back to the queues in which they died',
    arguments: [queue],
    options: {
      ...jobOptions,
      'to-exchange': { about: 'publish them to their old exchange instead' },
    },
    examples: ['redrive orders.failed --rate 100'],
    run: (call, name = '') =>
      runJob(call, path`/queues/${call.vhost}/${name}/redrive`, {
        to: call.has('to-exchange') ? 'exchange' : 'queue',
      }),
  },
  {
    name: 'move_messages',
    about: 'move waiting messages to another queue',
    arguments: [queue, { ...queue, name: 'destination' }],
    options: {
      ...jobOptions,
      to: {
        value: 'uri',
        about: 'the broker of the destination, or amqp:///vhost for another virtual host',
      },
    },
    examples: [
      'move_messages orders orders.old --count 1000',
      'move_messages orders orders --to amqp://user:secret@north --rate 500',
    ],
    run: (call, name = '', destination = '') =>
      runJob(call, path`/queues/${call.vhost}/${name}/move`, {
        destination,
        destination_uri: call.option('to'),
      }),
  },
  {
    name: 'delete_messages',
    about: 'delete single messages, or the matches of a search',
    arguments: [
      queue,
      {
        name: 'message',
        about: 'its id as peek prints it, or its position, which a restart gives out again',
        many: true,
        optional: true,
      },
    ],
    options: { search: searchOption },
    examples: [
      'delete_messages orders.failed 0k3v9xq1b7c2dw-17',
      'delete_messages orders.failed --search test-customer',
    ],
    run: (call, name = '', ...named) =>
      runJob(call, path`/queues/${call.vhost}/${name}/delete-messages`, messagesNamed(named)),
  },
]

async function peek(call: Call, name = '', from = ''): Promise<Result> {
  const search = call.option('search')
  const given = call.option('count') ?? (search === undefined ? '10' : undefined)
  const count = given === undefined ? Number.POSITIVE_INFINITY : numberFrom(1, given)
  const query = new URLSearchParams({
    ...startOf(call, from),
    ...(search !== undefined && { search }),
  })
  const rows: Item[] = []
  /** Of a stream. A search might never catch up with one that grows. */
  let lastOffset: unknown
  // A page ends early if its messages are large, and so does a step of a search.
  for (let scanned = 0; rows.length < count;) {
    query.set('count', String(Math.min(count - rows.length, pageCountMax)))
    const page = await call.api.item(`${path`/queues/${call.vhost}/${name}/peek`}?${query}`)
    rows.push(...itemsOf(page['items']))
    lastOffset ??= page['last_offset']
    if (page['next'] === undefined || Number(page['next']) > Number(lastOffset)) break
    query.set('from', String(page['next']))
    if (typeof page['mark'] === 'string') query.set('mark', page['mark'])
    scanned += numberAt(page, 'scanned')
    const all = page['messages_ready'] ?? scanned + Number(lastOffset) + 1 - Number(page['next'])
    if (search !== undefined)
      showProgress(call, `${rows.length} found in ${scanned} of ${all} messages`)
  }
  showProgress(call, '')
  const content = ['exchange', 'routing_key', 'payload_bytes', 'payload']
  const isStream = lastOffset !== undefined
  const columns = isStream ? ['offset', 'time', ...content] : ['position', ...content, 'id']
  if (call.has('properties')) columns.push('properties')
  return { columns, rows: isStream ? rows.map(withTime) : rows }
}

function withTime(message: Item): Item {
  return { ...message, time: new Date(numberAt(message, 'arrived_at')).toISOString() }
}

function messagesNamed(words: readonly string[]): object {
  if (words.length === 0) return {}
  return words.some((word) => /\w-/.test(word))
    ? { ids: words }
    : { positions: words.map((word) => numberFrom(0, word)) }
}

/** Starts a job, and follows it until it ends. */
async function runJob(call: Call, at: string, body: object): Promise<Result> {
  const [count, rate] = [positiveOption(call, 'count'), positiveOption(call, 'rate')]
  const chosen = { search: call.option('search'), ids: call.has('id') ? call.all('id') : undefined }
  // A broker of release 7c31f837 would ignore these and take all messages. It has no marks, so this request fails there.
  const { mark } =
    (chosen.search ?? chosen.ids) === undefined
      ? ({} as Item)
      : await call.api.item(at.replace(/[^/]+$/, 'mark'))
  const job = (await call.api.post(at, { ...chosen, ...body, mark, count, rate })) as Item
  if (typeof job['shovel'] !== 'string') return followJob(call, at, job)
  await awaitShovel(call, job['shovel'])
  return followJob(call, at, { running: false, moved: job['messages'] })
}
