// Operations on queues that only Warren has: look at messages, move them, and stop deliveries for a while.

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Argument, Call, Options, Result, Verb } from '../verb.ts'
import { awaitShovel } from './links.ts'
import { itemsOf, numberAt } from './overview.ts'

const queue: Argument = { name: 'queue', choices: 'queues' }
const jobOptions: Options = {
  count: { value: 'number', about: 'how many messages (all that are there now)' },
  rate: { value: 'number', about: 'how many messages a second (as fast as possible)' },
}

export const queueControlVerbs: readonly Verb[] = [
  {
    name: 'peek',
    about: 'print waiting messages without taking them out of the queue',
    arguments: [queue, { name: 'position', about: 'where to begin (the oldest)', optional: true }],
    options: { count: { value: 'number', about: 'how many messages (10)' } },
    examples: ['peek orders', 'peek orders --count 100 --json'],
    run: async ({ api, vhost, option }, name = '', from = '0') => {
      const count = countOf(option('count') ?? '10')
      const rows: Item[] = []
      // A page ends early if its messages are large.
      for (let next: unknown = from; next !== undefined && rows.length < count;) {
        const query = `from=${encodeURIComponent(String(next))}&count=${count - rows.length}`
        const page = await api.item(`${path`/queues/${vhost}/${name}/peek`}?${query}`)
        rows.push(...itemsOf(page['items']))
        next = page['next']
      }
      const columns = ['position', 'exchange', 'routing_key', 'payload_bytes', 'payload']
      return { columns, rows }
    },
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
    about: 'delete single messages',
    arguments: [queue, { name: 'position', about: 'as peek prints it', many: true }],
    examples: ['delete_messages orders.failed 17 18'],
    run: (call, name = '', ...positions) =>
      runJob(
        call,
        path`/queues/${call.vhost}/${name}/delete-messages`,
        { positions: positions.map((position) => numberFrom(0, position)) },
        'deleted',
      ),
  },
]

/** Starts a job, and shows its progress in a terminal until it ends. `done` says what becomes of messages. */
async function runJob(call: Call, at: string, body: object, done = 'moved'): Promise<Result> {
  const [count, rate] = ['count', 'rate'].map((name) => {
    const value = call.option(name)
    return value === undefined ? undefined : countOf(value)
  })
  let job = (await call.api.post(at, { ...body, count, rate })) as Item
  if (typeof job['shovel'] === 'string') {
    await awaitShovel(call, job['shovel'])
    job = { running: false, moved: job['messages'] }
  }
  const isShown = process.stderr.isTTY && !call.quiet
  while (job['running'] === true) {
    if (isShown)
      process.stderr.write(`\r${progressOf(job, done)}, ${numberAt(job, 'left')} left\x1b[K`)
    await pause(200)
    job = await call.api.item(at)
  }
  if (isShown) process.stderr.write('\r\x1b[K')
  const reasons = ((job['skipped_because'] ?? []) as Item[]).map(
    ({ count, text }) => `\n${count} stay because ${text}`,
  )
  return { text: progressOf(job, done) + reasons.join(''), value: job }
}

function progressOf(job: Item, done: string): string {
  const skipped = numberAt(job, 'skipped')
  const moved = `${numberAt(job, 'moved')} messages ${done}`
  return skipped === 0 ? moved : `${moved}, ${skipped} cannot be ${done} and stay`
}

function countOf(text: string): number {
  return numberFrom(1, text)
}

function numberFrom(least: number, text: string): number {
  const number = Number(text)
  if (/^\d+$/.test(text) && number >= least) return number
  throw usageError(`'${text}' is not a number from ${least}`)
}
