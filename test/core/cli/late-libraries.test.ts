// The libraries for certificates take a tenth of a second to load, so only what needs them may do so.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, expect, test } from 'vitest'
import { amqpOnly } from '../../support/listeners.ts'
import { main, runWarren } from '../../support/run-warren.ts'

const dir = mkdtempSync(join(tmpdir(), 'warren-late-'))
afterAll(() => rmSync(dir, { recursive: true }))

const hook = `process.getBuiltinModule('node:module').registerHooks({
  load(url, context, next) {
    if (url.includes('@peculiar')) throw new Error('loaded too early')
    return next(url, context)
  },
})`
const env = {
  ...amqpOnly,
  SYS_PREFIX: dir,
  NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}`,
}

test.each([
  ['start', '-d', join(dir, 'data'), '-s', 'listeners.tcp.default=127.0.0.1:0'],
  ['test-server', '--ephemeral'],
])('%s loads no library for certificates', async (...args) => {
  const child = spawn(process.execPath, [main, ...args], { env })
  const [errors, exited] = [child.stderr.toArray(), once(child, 'exit')]
  for await (const line of createInterface(child.stdout))
    if (/\bready\b|^control/.test(line)) child.kill()
  expect([String(await errors), ...(await exited)]).toEqual(['', 0, null])
})

test('tls self-signed does', async () => {
  const { err } = await runWarren(['tls', 'self-signed', '--dir', dir], { env })
  expect(err).toContain('loaded too early')
})
