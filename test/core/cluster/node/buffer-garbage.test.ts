// The buffers that pass through the main thread of a cluster node are freed before they pile up.

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

const module = new URL('../../../../core/cluster/node/buffer-garbage.ts', import.meta.url).href
const register = new URL('../../../support/register-typescript.js', import.meta.url).href

/** The most megabytes of buffers that a new process has at one time while 100 MB pass through it. */
function peakMegabytes(isCounted: boolean): number {
  const script = `
    const { countPassedBytes } = await import('${module}')
    const before = process.memoryUsage().arrayBuffers
    let peak = 0
    for (let i = 0; i < 400; i++) {
      const { length } = Buffer.allocUnsafeSlow(256 * 1024)
      if (${isCounted}) countPassedBytes(length)
      await new Promise(setImmediate)
      peak = Math.max(peak, process.memoryUsage().arrayBuffers - before)
    }
    console.log(peak / 2 ** 20)`
  return run(script)
}

function run(script: string): number {
  const args = ['--import', register, '--input-type=module', '--eval', script]
  return Number(execFileSync(process.execPath, args, { encoding: 'utf8' }))
}

test('counted buffers take a fraction of the memory that V8 would let them have', () => {
  expect(peakMegabytes(true)).toBeLessThan(peakMegabytes(false) / 3)
})

test('the shared memory of a broker is freed although its objects are old', () => {
  const script = `
    const { countPassedBytes, freeSharedMemory } = await import('${module}')
    globalThis.arena = new SharedArrayBuffer(8)
    const reference = new WeakRef(globalThis.arena)
    for (let i = 0; i < 3; i++) await new Promise((done) => setImmediate(done, countPassedBytes(2 ** 30)))
    delete globalThis.arena
    freeSharedMemory()
    setTimeout(() => console.log(reference.deref() ? 1 : 0), 2001)`
  expect(run(script)).toBe(0)
})
