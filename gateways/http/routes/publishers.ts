// Who publishes to a queue. Nobody counts that for each message: when somebody asks, a trace watches the
// queue for a moment, and what it has seen stands for the rest.

import { randomUUID } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import type { FastifyInstance } from 'fastify'
import type { TracedMessage } from '../../../shared/bus/trace-commands.ts'
import type { Api } from '../api.ts'
import type { Json } from '../lists/list.ts'
import { queueOf } from './queues.ts'

const watchedMs = 1000
const messagesMax = 1000

export function addPublisherRoutes(server: FastifyInstance, api: Api): void {
  const monitoring = { config: { access: 'monitoring' } } as const
  server.get('/api/queues/:vhost/:queue/publishers', monitoring, async (request) => {
    const { name: queue, vhost } = queueOf(api, request)
    const trace = { vhost: vhost.name, name: `publishers of ${queue} ${randomUUID()}` }
    await api.command({
      op: 'startTrace',
      ...trace,
      filter: { queue },
      seconds: watchedMs / 1000,
      messages: messagesMax,
    })
    await delay(watchedMs)
    const { items } = await api.command({ op: 'readTrace', ...trace })
    await api.command({ op: 'deleteTrace', ...trace })
    const clients = await api.clients.readNames('connection', { vhost: vhost.name })
    return renderPublishers(
      items,
      new Map(clients.map((each) => [each.connection, each.givenName])),
    )
  })
}

interface Publisher extends Json {
  readonly connection: string
  readonly user: string | undefined
  readonly exchange: string
  readonly messages: number
}

function renderPublishers(
  messages: readonly TracedMessage[],
  givenNames: ReadonlyMap<string, string | undefined>,
): Json {
  const found = new Map<string, Publisher>()
  for (const { exchange, steps } of messages) {
    for (const { connection, event, user } of steps) {
      if (event !== 'published' || connection === undefined) continue
      const key = JSON.stringify([connection, exchange])
      const before = found.get(key)?.messages ?? 0
      const names = { connection, user_provided_name: givenNames.get(connection) }
      found.set(key, { ...names, user, exchange, messages: before + 1 })
    }
  }
  const items = [...found.values()].sort((one, other) => other.messages - one.messages)
  return { messages: items.reduce((sum, item) => sum + item.messages, 0), items }
}
