// `warren trace` prints what is published and delivered in a virtual host.

import type { Item } from '../client/api.ts'
import { isItem, path } from '../client/api.ts'
import type { Call, Verb } from '../verb.ts'
import { MessageFeed, payloadOf, timedLine } from './message-feed.ts'

const traceExchange = 'amq.rabbitmq.trace'

export const trace: Verb = {
  name: 'trace',
  about:
    'print every message that is published or delivered in a virtual host, with who did it; Ctrl-C ends it',
  options: {
    exchange: { value: 'name', many: true, about: 'only what is published to this exchange' },
    queue: { value: 'name', many: true, about: 'only what is delivered from this queue' },
    count: { value: 'number', about: 'end after so many lines' },
  },
  examples: ['trace --queue orders', 'trace -p shop --exchange amq.topic --json'],
  run: async (call) => {
    const keys = [
      ...call.all('exchange').map((name) => `publish.${name}`),
      ...call.all('queue').map((name) => `deliver.${name}`),
    ]
    const feed = new MessageFeed(call, lineOf)
    await whileTraced(call, () => feed.follow(traceExchange, keys.length === 0 ? ['#'] : keys))
    return undefined
  },
}

/** How often to look whether the virtual host is still traced: another `trace` may have ended that. */
const lookMs = 1000

/** Traces the virtual host while `run` runs, and longer only if somebody else has turned that on. */
async function whileTraced({ api, vhost }: Call, run: () => Promise<void>): Promise<void> {
  const at = path`/vhosts/${vhost}`
  let isOurs = false
  const set = async (wanted: boolean): Promise<void> => {
    const { description, tags, tracing } = await api.item(at)
    if (tracing === wanted) return
    isOurs = wanted
    // The broker clears what is left out.
    await api.put(at, { description, tags, tracing: wanted })
  }
  await set(true)
  let look: Promise<void> | undefined
  const forgetLook = (): void => {
    look = undefined
  }
  const looks = setInterval(() => {
    look ??= set(true).then(forgetLook, forgetLook)
  }, lookMs)
  try {
    await run()
  } finally {
    clearInterval(looks)
    // A look that is under way could turn the tracing on again.
    await look
    if (isOurs) await set(false)
  }
}

/** Shows the messages that a queue delivers, without taking them from anybody. */
export async function followDeliveries(
  call: Call,
  queue: string,
  feed: MessageFeed,
): Promise<void> {
  await whileTraced(call, () => feed.follow(traceExchange, [`deliver.${queue}`], tracedMessage))
}

/** The message that was copied, as far as its copy tells it. */
function tracedMessage(copy: Item): Item {
  const { exchange_name: exchange, routing_keys: keys, properties, redelivered } = headersOf(copy)
  const key = Array.isArray(keys) ? keys[0] : ''
  return { ...copy, exchange, routing_key: key, properties, redelivered: redelivered === 1 }
}

function lineOf(copy: Item): string {
  const headers = headersOf(copy)
  const { exchange, routing_key: key } = tracedMessage(copy)
  const { connection, redelivered, routed_queues: queues, user } = headers
  const event = String(copy['routing_key'])
  const from = `${String(exchange) || '(default)'}  ${key}`
  const client = `${connection} (${user})`
  if (event.startsWith('publish.')) {
    const to = Array.isArray(queues) && queues.length > 0 ? queues.join(', ') : 'no queue'
    return timedLine('published', from, `to ${to}`, `by ${client}`, payloadOf(copy))
  }
  const what = redelivered === 1 ? 'redelivered' : 'delivered'
  const queue = event.slice('deliver.'.length)
  return timedLine(what, from, `from ${queue}`, `to ${client}`, payloadOf(copy))
}

function headersOf({ properties }: Item): Item {
  const headers = isItem(properties) ? properties['headers'] : undefined
  return isItem(headers) ? headers : {}
}
