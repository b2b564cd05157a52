// `warren test-server`: the broker for tests as a process of its own, for tests in other languages.

import { readFileSync } from 'node:fs'
import type { Broker, BrokerOptions } from '../embedded/api.ts'
import { controlPort, usageExitCode } from './node-command-table.ts'

export interface TestServerOptions {
  readonly ephemeral?: true
  readonly printUrl?: true
  readonly json?: true
  readonly manualClock?: true
  readonly definitions?: string
  readonly set?: readonly string[]
  readonly log?: true
}

/** How often an ephemeral server looks whether its parent is still there. */
const parentLookMs = 200

export async function runTestServer(options: TestServerOptions): Promise<void> {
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
    process.exitCode = error instanceof RangeError ? usageExitCode : 1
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
