// One Chromium for all test files: vitest's main process starts it when the first file asks, and each test
// has pages of its own in it.

import type { AddressInfo } from 'node:net'
import { connect, createServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import type { Browser, BrowserServer } from 'playwright-core'
import { inject } from 'vitest'
import type { TestProject } from 'vitest/node'
import { chromiumPath } from './tools.ts'

declare module 'vitest' {
  interface ProvidedContext {
    browserPoolPort: number
  }
}

/** Vitest's global set-up: whoever connects is told where the browser is. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  let browser: Promise<BrowserServer> | undefined
  const server = createServer((socket) => {
    browser ??= launch()
    browser.then(
      (started) => socket.end(started.wsEndpoint()),
      () => socket.destroy(),
    )
    socket.on('error', () => {})
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  server.unref()
  project.provide('browserPoolPort', (server.address() as AddressInfo).port)
  return async () => {
    server.close()
    await (await browser)?.close()
  }
}

/** Playwright takes a second to load, so a run without a browser does not import it. */
async function launch(): Promise<BrowserServer> {
  const { chromium } = await import('playwright-core')
  return chromium.launchServer({
    executablePath: fileURLToPath(new URL('chromium.sh', import.meta.url)),
    env: { ...process.env, CHROMIUM: chromiumPath },
    args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu', ...lessWork],
  })
}

/** A page of a test lives for seconds, so optimizing its scripts costs more than it saves. */
const lessWork = ['--js-flags=--no-maglev --no-turbofan --single-threaded-gc', '--in-process-gpu']

/** In a test file: the browser. Closing it ends only what was opened by this connection. */
export async function connectBrowser(): Promise<Browser> {
  if (chromiumPath === undefined)
    throw new Error('this test needs Chromium: install it, or set WARREN_TEST_CHROMIUM')
  const socket = connect(inject('browserPoolPort'), '127.0.0.1')
  let endpoint = ''
  for await (const chunk of socket) endpoint += String(chunk)
  if (endpoint === '') throw new Error('the browser could not be started')
  const { chromium } = await import('playwright-core')
  return chromium.connect(endpoint)
}
