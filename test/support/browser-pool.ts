// One Chromium for all test files: vitest's main process starts it when the first file asks, and each test
// has pages of its own in it. WARREN_TEST_CHROMIUM names one that is elsewhere.

import { existsSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { connect, createServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import type { Browser, BrowserServer } from 'playwright-core'
import { chromium } from 'playwright-core'
import { inject } from 'vitest'
import type { TestProject } from 'vitest/node'

declare module 'vitest' {
  interface ProvidedContext {
    browserPoolPort: number
  }
}

/** Undefined where there is none: tests that need it are skipped. */
export const chromiumPath: string | undefined = [
  process.env['WARREN_TEST_CHROMIUM'] ?? '',
  // The same engine without the browser's own user interface, which costs more than the page.
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
].find((path) => path !== '' && existsSync(path))

/** Vitest's global set-up: whoever connects is told where the browser is. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  let browser: Promise<BrowserServer> | undefined
  const server = createServer((socket) => {
    browser ??= chromium.launchServer({
      executablePath: fileURLToPath(new URL('chromium.sh', import.meta.url)),
      env: { ...process.env, CHROMIUM: chromiumPath },
      args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu'],
    })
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

/** In a test file: the browser. Closing it ends only what was opened by this connection. */
export async function connectBrowser(): Promise<Browser> {
  const socket = connect(inject('browserPoolPort'), '127.0.0.1')
  let endpoint = ''
  for await (const chunk of socket) endpoint += String(chunk)
  if (endpoint === '') throw new Error('the browser could not be started')
  return chromium.connect(endpoint)
}
