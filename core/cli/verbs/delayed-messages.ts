// Messages that wait for their time: those that exchanges delay, and those that queues do.

import type { Item } from '../client/api.ts'
import { isItem, path } from '../client/api.ts'
import { exitCodes } from '../errors.ts'
import type { Argument, Verb } from '../verb.ts'
import { numberFrom } from './number-argument.ts'
import { itemsOf } from './overview.ts'

const message: readonly Argument[] = [
  { name: 'exchange', choices: 'exchanges' },
  { name: 'id', about: 'as list_delayed prints it' },
]

export const delayedMessageVerbs: readonly Verb[] = [
  {
    name: 'list_delayed',
    about: 'list the messages that an exchange delays, or that a queue will get later',
    arguments: [{ name: 'name', about: 'of an exchange', choices: 'exchanges' }],
    options: {
      queue: { about: 'it is a queue: list what it delays, and what exchanges keep for it' },
      count: { value: 'number', about: 'how many messages, the next ones first (100)' },
      search: { value: 'text', about: 'only those with this text in body, ids or headers' },
    },
    examples: ['list_delayed later', 'list_delayed reminders --queue --search order-17 --json'],
    run: async ({ api, has, option, vhost }, name = '') => {
      const count = numberFrom(1, option('count') ?? '100')
      const at = path`/${has('queue') ? 'queues' : 'exchanges'}/${vhost}/${name}/delayed`
      const rows: Item[] = []
      for (let from: unknown = ''; from !== undefined && rows.length < count;) {
        const query = new URLSearchParams({
          limit: String(count - rows.length),
          search: option('search') ?? '',
          from: String(from),
        })
        const page = await api.item(`${at}?${query}`)
        rows.push(...itemsOf(page['items']).map(rowOf))
        from = page['next']
      }
      const columns = ['id', 'due', 'delayed_by', 'routing_key', 'properties', 'payload']
      return { columns, rows }
    },
  },
  {
    name: 'deliver_delayed',
    about: 'deliver a delayed message now; if no queue takes it, it stays until its time',
    arguments: message,
    run: async ({ api, vhost }, exchange = '', id = '') => {
      const held = await api.post(path`/exchanges/${vhost}/${exchange}/delayed/${id}/deliver`)
      if (!isItem(held)) return 'The message was delivered.'
      return { text: String(held['reason']), value: held, exitCode: exitCodes.tryLater }
    },
  },
  {
    name: 'cancel_delayed',
    about: 'drop a delayed message',
    arguments: message,
    run: async ({ api, vhost }, exchange = '', id = '') => {
      await api.delete(path`/exchanges/${vhost}/${exchange}/delayed/${id}`)
      return undefined
    },
  },
]

function rowOf(item: Item): Item {
  const due = new Date(Number(item['due_at'])).toISOString()
  return {
    ...item,
    due,
    delayed_by: item['delayed_by'] ?? (item['delivery_count'] === 0 ? '(queue)' : '(retry)'),
  }
}
