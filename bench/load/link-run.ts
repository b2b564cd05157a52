/**
 * Moves `messages` numbered messages through a shovel or a federation link with default settings
 * (on-confirm, prefetch 1000), and checks that all arrive in order. Both ends are in the same broker, which
 * the link reaches over the loopback unless it is local. The time runs from the first arrival to the last.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import type { LoadConnection } from './connection.ts'
import { openConnection } from './connection.ts'
import { consumeAll, Filler } from './deep-run.ts'
import { ask } from './http-api.ts'
import type { LoadOptions } from './options.ts'
import type { Counters, LoadResult } from './result.ts'
import { resultBetween, usageNow } from './result.ts'
import { declareQueue } from './topology.ts'

const POLL_MS = 10

export async function runLink(given: LoadOptions): Promise<LoadResult> {
  const options = { ...given, vhost: given.run }
  const { host, messages, mode, password, port, user, vhost } = options
  const uri = `amqp://${user}:${password}@${host}:${port}/${vhost}`
  await ask(options, 'PUT', `vhosts/${vhost}`)
  const control = await openConnection(options)
  const consumer = await openConnection(options, true)
  const publisher = await openConnection(options)
  for (const connection of [control, consumer]) await connection.openChannel(1)
  for (const queue of ['from', 'to']) await declareQueue(control, queue, {})
  const queued = (): Promise<number> => declareQueue(control, 'to', {})
  let result: LoadResult
  if (mode === 'link-federated-exchange') {
    // The publisher is at work meanwhile, since routing at the upstream is a part of the cost.
    await ask(options, 'POST', `bindings/${vhost}/e/amq.fanout/q/to`)
    await federate(options, '^amq.fanout$', { uri, exchange: 'amq.direct' })
    const published = new Filler(publisher, options, '', 'amq.direct').run()
    ;[result] = await Promise.all([timeArrivals(options, queued), published])
    await consumeAll(consumer, options, 'to')
  } else if (mode === 'link-federated-queue') {
    await new Filler(publisher, options, 'from').run()
    await federate(options, '^to$', { uri, queue: 'from' })
    const arrivals = timeArrivals(options, async () => consumer.scanner.deliveries)
    ;[result] = await Promise.all([arrivals, consumeAll(consumer, options, 'to')])
  } else {
    await new Filler(publisher, options, 'from').run()
    const end = mode === 'link-local-shovel' ? `amqp:///${vhost}` : uri
    const value = { 'src-uri': end, 'dest-uri': end, 'src-queue': 'from', 'dest-queue': 'to' }
    await ask(options, 'PUT', `parameters/shovel/${vhost}/bench`, { value })
    result = await timeArrivals(options, queued)
    await consumeAll(consumer, options, 'to')
  }
  if (consumer.scanner.deliveries !== messages) throw new Error('messages have come twice')
  await cleanUp(options, [control, consumer, publisher])
  return result
}

async function federate(options: LoadOptions, pattern: string, value: object): Promise<void> {
  const { vhost } = options
  await ask(options, 'PUT', `parameters/federation-upstream/${vhost}/bench`, { value })
  const definition = { 'federation-upstream': 'bench' }
  await ask(options, 'PUT', `policies/${vhost}/bench`, { pattern, definition })
  while (!(await ask(options, 'GET', `federation-links/${vhost}`)).includes('"status":"running"')) {
    await sleep(POLL_MS)
  }
}

async function timeArrivals(
  { messages, mode }: LoadOptions,
  count: () => Promise<number>,
): Promise<LoadResult> {
  const reach = async (least: number): Promise<Counters> => {
    for (;;) {
      const delivered = await count()
      if (delivered >= least)
        return { usage: usageNow(), delivered, published: 0, confirmed: 0, bytesRead: 0 }
      await sleep(POLL_MS)
    }
  }
  return resultBetween(mode, await reach(1), await reach(messages), 0, undefined)
}

async function cleanUp(options: LoadOptions, connections: LoadConnection[]): Promise<void> {
  await Promise.all(connections.map((connection) => connection.close(30_000)))
  await ask(options, 'DELETE', `vhosts/${options.vhost}`)
}
