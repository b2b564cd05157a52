// The control API of `warren test-server`: the methods of a `Broker` over HTTP, for tests in other languages.

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type {
  Broker,
  Duration,
  Fault,
  Message,
  QueueStatus,
  QueueView,
  WaitOptions,
} from './api.ts'
import { checkOptions } from './arguments.ts'

/** `input` is the query and the JSON body together; the broker checks it. `name` is what `*` stands for. */
type Handler = (input: never, name: string) => unknown

interface InVhost {
  readonly vhost?: string
}

/** Serves the API on loopback until the process ends, and returns its URL. */
export async function serveControl(broker: Broker, port: number): Promise<string> {
  const routes = routesOf(broker)
  const server = createServer((request, response) => {
    void answer(routes, request).then(([status, body]) => {
      const json = JSON.stringify(body, (_, value) =>
        typeof value === 'bigint' ? Number(value) : value,
      )
      response.writeHead(status, { 'content-type': 'application/json' }).end(`${json}\n`)
    })
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function answer(
  routes: Readonly<Record<string, Handler>>,
  request: IncomingMessage,
): Promise<[number, unknown]> {
  // There is no login, so a web page in the developer's browser must not get in.
  const { host = '', origin } = request.headers
  if (origin !== undefined || !/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(host)) {
    return [403, { error: 'the control API is for programs on this machine, not for web pages' }]
  }
  try {
    const { pathname, searchParams } = new URL(request.url ?? '', `http://${host}`)
    const [, first, name = '', ...rest] = pathname.split('/')
    const handler =
      routes[`${request.method} ${pathname}`] ??
      routes[`${request.method} /${[first, '*', ...rest].join('/')}`]
    if (handler === undefined)
      return [404, { error: 'no such request', requests: Object.keys(routes) }]
    const input = {
      ...Object.fromEntries(searchParams),
      ...JSON.parse((await text(request)) || '{}'),
    }
    return [200, (await handler(input as never, decodeURIComponent(name))) ?? {}]
  } catch (error) {
    const isMistake = [RangeError, SyntaxError, URIError].some((type) => error instanceof type)
    return [isMistake ? 400 : 409, { error: error instanceof Error ? error.message : error }]
  }
}

function routesOf(broker: Broker): Record<string, Handler> {
  const { clock, faults } = broker
  const begun: Fault[] = []
  const add = (fault: Fault): object => ({ id: begun.push(fault) })
  const find = (id: string): Fault => {
    const fault = begun[Number(id) - 1]
    if (fault === undefined) throw new RangeError(`no fault has the id ${id}`)
    return fault
  }
  return {
    'POST /reset': broker.reset,
    'POST /purge': broker.purge,
    'POST /idle': broker.idle,
    'GET /clock': () => ({ now: clock.now() }),
    'POST /clock/advance': ({ duration }: { duration: Duration }) => clock.advance(duration),
    'GET /published': (filter) => broker.published(filter).map(toJson),
    'GET /unroutable': (filter) => broker.unroutable(filter).map(toJson),
    'GET /queues': broker.queues,
    'GET /queues/*': ({ vhost }: InVhost, name) => broker.queue(name, vhost).status(),
    'GET /queues/*/messages': ({ vhost }: InVhost, name) =>
      broker.queue(name, vhost).messages().map(toJson),
    'GET /queues/*/unacked': ({ vhost }: InVhost, name) =>
      broker.queue(name, vhost).unacked().map(toJson),
    'POST /queues/*/wait': ({ vhost, ...wanted }: InVhost, name) =>
      waitForCounts(broker.queue(name, vhost), wanted),
    'POST /faults/refuseConfirms': (options) => add(faults.refuseConfirms(options)),
    'POST /faults/dropConfirms': (options) => add(faults.dropConfirms(options)),
    'POST /faults/cutConnection': (options) => add(faults.cutConnection(options)),
    'POST /faults/slowConsumer': (options) => add(faults.slowConsumer(options)),
    'POST /faults/blockPublishers': () => add(faults.blockPublishers()),
    'POST /faults/fillDisk': () => add(faults.fillDisk()),
    'POST /faults/cutAllConnections': () => faults.cutAllConnections(),
    'GET /faults/*': (_, id) => ({ hits: find(id).hits }),
    'DELETE /faults/*': (_, id) => find(id).end(),
    'DELETE /faults': () => faults.clear(),
  }
}

const counts = ['messages', 'ready', 'unacked', 'consumers'] as const

function waitForCounts(
  queue: QueueView,
  { timeout, ...wanted }: Partial<QueueStatus> & WaitOptions,
): Promise<void> {
  checkOptions(wanted, counts)
  const condition = (status: QueueStatus): boolean =>
    counts.every((key) => status[key] === Number(wanted[key] ?? status[key]))
  // The error of a timeout quotes the condition.
  condition.toString = () => JSON.stringify(wanted)
  return queue.waitFor(condition, { timeout })
}

function toJson(message: Message): object {
  const { body } = message
  return Buffer.isBuffer(body)
    ? { ...message, body: body.toString('base64'), bodyEncoding: 'base64' }
    : message
}
