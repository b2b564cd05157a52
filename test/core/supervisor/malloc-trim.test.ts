import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { canInspectProcesses } from '../../support/process-tree.ts'
import { root } from '../../support/source-tree.ts'

const usesGlibc = canInspectProcesses && readFileSync('/proc/self/maps').includes('/libc.so.6')

// The broker of a cluster's leader runs in a thread, which ends with each hand-over.
test.runIf(usesGlibc)('only the main thread loads the native library', async () => {
  const trim = `import('${root}test/support/register-typescript.js')
    .then(({ registerTypeScript }) => registerTypeScript())
    .then(() => import('${root}core/supervisor/malloc-trim.ts'))
    .then(({ trimForMemoryAlarm }) => trimForMemoryAlarm())
    .then(() => console.log(require('node:fs').readFileSync('/proc/self/maps').includes('ffi-rs')))`
  const inThread = `new (require('node:worker_threads').Worker)(${JSON.stringify(trim)}, { eval: true })`
  const isLoadedBy = async (script: string): Promise<string> =>
    (await promisify(execFile)(process.execPath, ['--eval', script])).stdout.trim()
  expect(await Promise.all([trim, inThread].map(isLoadedBy))).toEqual(['true', 'false'])
})
