import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { runAlone } from '../../shared/libc.ts'
import { usesGlibc } from '../support/process-tree.ts'
import { root } from '../support/source-tree.ts'

const imported = `import('${root}test/support/register-typescript.js')
  .then(({ registerTypeScript }) => registerTypeScript())
  .then(() => import('${root}shared/libc.ts'))`

// The broker of a cluster's leader runs in a thread, which ends with each hand-over.
test.runIf(usesGlibc)('threads call the library at the same time, and end', async () => {
  const inThread = `${imported}.then(({ loadLibc }) => {
    const libc = loadLibc()
    libc.trimHeap()
    for (let i = 0; i < 1000; i++) libc.sendTcpAck(-1)
  })`
  const script = `${imported}.then(() => {
    for (let i = 0; i < 2; i++)
      new (require('node:worker_threads').Worker)(${JSON.stringify(inThread)}, { eval: true }).on('exit', console.log)
  })`
  expect((await promisify(execFile)(process.execPath, ['--eval', script])).stdout).toBe('0\n0\n')
})

test('a call is left out while another one runs, unless the thread of that has ended', () => {
  const lock = new Int32Array(new SharedArrayBuffer(4))
  const calls: string[] = []
  runAlone(lock, () => runAlone(lock, () => calls.push('meanwhile')))
  runAlone(lock, () => calls.push('afterwards'))
  lock[0] = -100
  runAlone(lock, () => calls.push('abandoned'))
  expect(calls).toEqual(['afterwards', 'abandoned'])
})
