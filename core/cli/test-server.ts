// `warren test-server`: the broker for tests as a process of its own, for tests in other languages.

import { readFileSync } from 'node:fs'
import type { Command } from 'commander'
import type { Broker, BrokerOptions } from '../embedded/api.ts'

interface TestServerOptions {
  readonly ephemeral?: true
  readonly printUrl?: true
  readonly json?: true
  readonly manualClock?: true
  readonly definitions?: string
  readonly set?: readonly string[]
  readonly log?: true
}

const controlPort = 15680
/** How often an ephemeral server looks whether its parent is still there. */
const parentLookMs = 200

export function addTestServer(root: Command): void {
  root
    .command('test-server')
    .description(
      'run a broker for tests, which keeps everything in memory and listens on 127.0.0.1',
    )
    .option('--ephemeral', 'use free ports, and stop when the parent process ends')
    .option('--print-url', 'when ready, print only the AMQP URL')
    .option('--json', 'when ready, print all URLs as one line of JSON')
    .option('--manual-clock', 'let TTLs and delays wait until the clock is advanced')
    .option('--definitions <file>', 'import a definitions file at the start and after each reset')
    .option('-s, --set <key=value...>', 'change any setting; can be given more than once')
    .option('--log', 'write the log to standard error, as lines of JSON')
    .addHelpText('after', examples)
    .action(run)
}

const examples = `
Without --ephemeral, it listens on RabbitMQ's usual ports, and tests control it on port ${controlPort}:

  curl -X POST 127.0.0.1:${controlPort}/reset
  curl 127.0.0.1:${controlPort}/clock/advance -d '{"duration": "30s"}'
  curl 127.0.0.1:${controlPort}/faults/refuseConfirms -d '{"times": 1}'
  curl 127.0.0.1:${controlPort}/queues/orders/messages`

async function run(options: TestServerOptions): Promise<void> {
  const parent = process.ppid
  const { createBroker } = await import('../embedded/index.ts')
  const { serveControl } = await import('../embedded/control.ts')
  let broker: Broker | undefined
  const stop = (): void => void broker?.close().then(() => process.exit())
  try {
    broker = await createBroker(await brokerOptions(options))
    const control = await serveControl(broker, options.ephemeral ? 0 : controlPort)
    process.once('SIGTERM', stop).once('SIGINT', stop)
    if (options.ephemeral) setInterval(() => process.ppid === parent || stop(), parentLookMs)
    const urls = Object.entries({ ...broker.urls, control }).filter(([, url]) => url !== '')
    if (options.json) print(JSON.stringify(Object.fromEntries(urls)))
    else if (options.printUrl) print(broker.url)
    else for (const [name, url] of urls) print(`${name.padEnd(11)}${url}`)
  } catch (error) {
    process.stderr.write(`warren: ${error instanceof Error ? error.message : error}\n`)
    process.exitCode = error instanceof RangeError ? 2 : 1
    stop()
  }
}

async function brokerOptions(options: TestServerOptions): Promise<BrokerOptions> {
  const { usualListeners } = await import('../embedded/settings.ts')
  const { decodeFile, parseFileText } = await import('../../shared/definitions/file-text.ts')
  const { definitions: file, set = [] } = options
  const settings = Object.fromEntries(set.map((text) => text.split(/=(.*)/s).concat('')))
  return {
    clock: options.manualClock ? 'manual' : 'running',
    settings: options.ephemeral ? settings : { ...usualListeners(settings), ...settings },
    definitions:
      file === undefined ? undefined : Object(await parseFileText(decodeFile(readFileSync(file)))),
    onLog: options.log && ((line) => process.stderr.write(`${JSON.stringify(line)}\n`)),
  }
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}
