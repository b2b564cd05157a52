import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { usesGlibc } from '../../support/process-tree.ts'
import { root } from '../../support/source-tree.ts'

const imported = `import('${root}test/support/register-typescript.js')
  .then(({ registerTypeScript }) => registerTypeScript())
  .then(() => import('${root}shared/system/libc.ts'))`

// The broker of a cluster's leader runs in a thread, which ends with each hand-over.
test.runIf(usesGlibc)('threads call the library at once, and nothing warns', async () => {
  const inThread = `${imported}.then(({ loadLibc }) => {
    const libc = loadLibc()
    libc.trimHeap()
    for (let i = 0; i < 1000; i++) libc.sendTcpAck(-1)
  })`
  const script = `${imported}.then(() => {
    for (let i = 0; i < 2; i++)
      new (require('node:worker_threads').Worker)(${JSON.stringify(inThread)}, { eval: true }).on('exit', console.log)
  })`
  const output = await promisify(execFile)(process.execPath, ['--eval', script])
  expect(output).toEqual({ stdout: '0\n0\n', stderr: '' })
})
