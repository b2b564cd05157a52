// The broker that a test holds: its listeners, and the node that serves them until the next reset.

import { extname } from 'node:path'
import type { EmbeddedGatewayModule } from '../../shared/bus/embedded-gateway.ts'
import { faultsText } from '../../shared/definitions/faults.ts'
import type { SendCommand } from '../../shared/definitions/import.ts'
import { importSteps, runSteps } from '../../shared/definitions/import.ts'
import type { ReadDefinitions } from '../../shared/definitions/reader.ts'
import { readDefinitions } from '../../shared/definitions/reader.ts'
import { tryImport } from '../../shared/definitions/trial.ts'
import { createLog } from '../../shared/log.ts'
import { systemExchanges } from '../../shared/topology/system-exchanges.ts'
import type { Broker, BrokerOptions } from './api.ts'
import { checkChoice, checkCount, checkOptions, durationMs } from './arguments.ts'
import { TestClock } from './clock.ts'
import { BrokerFaults } from './faults.ts'
import { acquireMemory, releaseMemory } from './memory.ts'
import type { NodeParts } from './node.ts'
import { EmbeddedNode } from './node.ts'
import { listQueues, purgeAll, queueView, waitFor } from './queues.ts'
import { configOf, urlsOf } from './settings.ts'
import { advance, idle, nextRound } from './waiting.ts'

export async function startBroker(options: BrokerOptions): Promise<Broker> {
  checkOptions(options, ['clock', 'now', 'settings', 'definitions', 'onLog'])
  checkChoice('clock', options.clock, ['manual', 'running'])
  checkCount('now', options.now?.valueOf(), 0)
  const config = configOf(options)
  const definitions =
    options.definitions && readDefinitions(options.definitions, undefined, systemExchanges(config))
  const log = createLog((level, message, fields) => options.onLog?.({ level, message, ...fields }))
  const url = new URL(`../../gateways/embedded/index${extname(import.meta.url)}`, import.meta.url)
    .href
  const gateways: EmbeddedGatewayModule = await import(url)
  const memory = acquireMemory()
  const listeners = await gateways.listen(config, log).catch((error: unknown) => {
    releaseMemory(memory)
    throw error
  })
  const parts = { ...memory, config, log, listeners }
  const start = (): Promise<EmbeddedNode> => startNode(parts, new TestClock(options), definitions)
  try {
    return brokerOf(parts, await start(), start)
  } catch (error) {
    parts.listeners.close()
    releaseMemory(parts)
    throw error
  }
}

/** The methods need no `this`, so a test can write `afterAll(broker.close)`. */
function brokerOf(
  parts: NodeParts,
  first: EmbeddedNode,
  start: () => Promise<EmbeddedNode>,
): Broker {
  const { config, listeners } = parts
  let node = first
  let closed: Promise<void> | undefined
  const current = (): EmbeddedNode => {
    if (closed !== undefined) throw new Error('the broker is closed')
    return node
  }
  const faults = new BrokerFaults(current)
  const urls = urlsOf(config, listeners.addresses)
  // A reset does not wait for an advance, which a test that has timed out may have left behind.
  const [inLifecycleOrder, inClockOrder] = [serializer(), serializer()]
  const close = (): Promise<void> => {
    closed ??= inLifecycleOrder(async () => {
      listeners.close()
      faults.clear()
      await stopNode(node)
      // Sockets give their handles back at the end of a round.
      await nextRound()
      releaseMemory(parts)
    })
    return closed
  }
  return {
    url: urls.amqp,
    urls,
    faults,
    clock: {
      now: () => current().clock.wall(),
      advance: async (duration) => {
        const [moved, ms] = [current(), durationMs(duration)]
        await inClockOrder(() => advance(moved, ms))
      },
    },
    queue: (name, vhost = config.default_vhost) => queueView(current, name, vhost),
    queues: () => listQueues(current()),
    published: (filter = {}) => current().interceptor.history.published(filter),
    unroutable: (filter = {}) => current().interceptor.history.unroutable(filter),
    waitFor: async (condition, options = {}) => waitFor(current(), condition, options),
    idle: async () => idle(current()),
    reset: async () => {
      // This throws after a close, but a close that follows lets the reset finish.
      current()
      await inLifecycleOrder(async () => {
        faults.clear()
        await stopNode(node)
        node = await start()
      })
    },
    purge: async () => {
      faults.clear()
      await idle(current())
      purgeAll(node)
      node.interceptor.history.clear()
      node.run()
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

async function startNode(
  parts: NodeParts,
  clock: TestClock,
  file: ReadDefinitions | undefined,
): Promise<EmbeddedNode> {
  const node = new EmbeddedNode(parts, clock)
  const problem = file && (await importFile(file, (command) => node.command(command)))
  if (problem === undefined) return node
  await stopNode(node)
  throw new RangeError(`definitions: ${problem}`)
}

/** Returns why it has failed, if it has. */
async function importFile(file: ReadDefinitions, send: SendCommand): Promise<string | undefined> {
  const steps = [...importSteps(file.definitions)]
  const [{ faults } = file] = await tryImport([{ file, steps }], send)
  if (faults.length > 0) return faultsText(faults)
  const refused = await runSteps(steps, send)
  return refused && `${refused.label}: ${refused.error.text}`
}

/** Clients hear of a shutdown first, since most libraries throw when their socket just ends. */
async function stopNode(node: EmbeddedNode): Promise<void> {
  await node.gateways.shutdown()
  await idle(node)
  node.stop()
  // The gateways have their last turn in the next round. After that, nothing uses the arena.
  await nextRound()
}

/** Returns a function that runs tasks one after the other. */
function serializer(): (task: () => Promise<void>) => Promise<void> {
  let last = Promise.resolve()
  return (task) => {
    last = last.then(task, task)
    return last
  }
}
