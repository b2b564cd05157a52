// `warren tail` prints new messages of an exchange or queue. Consumers still get all of them.

import type { Item } from '../client/api.ts'
import { path, RefusedError } from '../client/api.ts'
import { CliError, exitCodes, usageError } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Call, Verb } from '../verb.ts'
import { batch, idleMs, MessageFeed, payloadOf, timedLine } from './message-feed.ts'
import { itemsOf, numberAt } from './overview.ts'
import { tailStream } from './streams.ts'
import { followDeliveries } from './trace.ts'

/** How many messages that wait already are printed first. */
const lastShown = 10

export const tail: Verb = {
  name: 'tail',
  about:
    'print messages as they come to an exchange, or wait in a queue or leave it (which turns on tracing for the virtual host); Ctrl-C ends it',
  arguments: [{ name: 'name', about: 'of an exchange or a queue', choices: 'exchanges' }],
  options: {
    queue: { about: 'it is a queue, though there is an exchange of that name' },
    key: { value: 'key', many: true, about: 'routing keys of an exchange (all of them)' },
    count: { value: 'number', about: 'end after so many messages' },
  },
  examples: ['tail amq.topic --key "orders.#"', 'tail orders --count 10'],
  run: async (call, name = '') => {
    const feed = new MessageFeed(call, lineOf)
    const exchange = call.has('queue') ? undefined : await find(call, 'exchanges', name)
    if (exchange !== undefined) await tailExchange(call, exchange, feed)
    else await tailQueue(call, name, feed)
    return undefined
  },
}

/** Formats a message as one line with time, exchange, routing key and payload. */
function lineOf(message: Item): string {
  const { exchange, routing_key: key } = message
  return timedLine(String(exchange) || '(default)', String(key), payloadOf(message))
}

async function tailExchange(call: Call, exchange: Item, feed: MessageFeed): Promise<void> {
  const name = String(exchange['name'])
  if (name === '')
    throw usageError('the default exchange sends to the queue of that name alone: tail the queue')
  await feed.follow(name, await keysOf(call, exchange))
}

/** Returns the keys of `--key`, or without them the keys that match all messages. */
async function keysOf(call: Call, exchange: Item): Promise<readonly string[]> {
  const named = call.all('key')
  if (named.length > 0) return named
  if (exchange['type'] !== 'direct') return ['#']
  const source = path`/exchanges/${call.vhost}/${String(exchange['name'])}/bindings/source`
  const bound = await call.api.list(source)
  const keys = [...new Set(bound.map(({ routing_key: key }) => String(key)))]
  if (keys.length > 0) return keys
  throw usageError('nothing is bound to this direct exchange: name the routing keys with --key')
}

async function tailQueue(call: Call, name: string, feed: MessageFeed): Promise<void> {
  const queue = await find(call, 'queues', name)
  if (queue === undefined) {
    const text = `there is neither an exchange nor a queue '${name}' in the virtual host '${call.vhost}'`
    throw new CliError(text, exitCodes.data)
  }
  if (queue['type'] === 'stream') return tailStream(call, name, feed, lastShown)
  // What has consumers hardly ever waits. To see it pass, one has to be an administrator.
  const isWaiting = numberAt(queue, 'consumers') === 0
  if (!isWaiting && (await isAdministrator(call))) return followDeliveries(call, name, feed)
  try {
    await followWaiting(call, name, numberAt(queue, 'messages_ready'), feed)
  } catch (error) {
    // A mark ends with a takeover, or when its queue is declared again.
    if (!(error instanceof RefusedError && error.status === 412)) throw error
    await tailQueue(call, name, feed)
  }
}

async function followWaiting(
  call: Call,
  name: string,
  waiting: number,
  feed: MessageFeed,
): Promise<void> {
  const at = path`/queues/${call.vhost}/${name}/peek`
  const peek = (query: Readonly<Record<string, unknown>>): Promise<Item> => {
    const given = Object.entries(query).filter(([, value]) => value !== undefined)
    const pairs = given.map(([key, value]): [string, string] => [key, String(value)])
    return call.api.item(`${at}?${new URLSearchParams(pairs)}`)
  }
  // Positions count up from the first message that the queue ever had.
  const [first] = itemsOf((await peek({ count: 1 }))['items'])
  let query: Item = { from: Number(first?.['position'] ?? 0) + Math.max(0, waiting - lastShown) }
  while (!feed.ended.aborted) {
    const { items, mark, next } = await peek({ ...query, count: batch })
    if (mark === undefined)
      throw new CliError('the broker is older than this program', exitCodes.unavailable)
    feed.show(itemsOf(items))
    // In a queue with priorities, a later message can have a lower position.
    query = next === undefined ? { after: mark } : { ...query, mark, from: next }
    if (next === undefined && !feed.ended.aborted) await pause(idleMs, feed.ended)
  }
}

async function isAdministrator({ api }: Call): Promise<boolean> {
  const { tags } = await api.item('/whoami')
  return Array.isArray(tags) && tags.includes('administrator')
}

async function find({ api, vhost }: Call, kind: string, name: string): Promise<Item | undefined> {
  try {
    return await api.item(path`/${kind}/${vhost}/${name || 'amq.default'}`)
  } catch (error) {
    if (error instanceof RefusedError && error.status === 404) return undefined
    throw error
  }
}
