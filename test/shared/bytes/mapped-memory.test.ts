import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { createMappedMemory } from '../../../shared/bytes/mapped-memory.ts'

// What malloc does depends on all that was freed before, so this needs a process of its own.
test('mapped memory goes back to the system, also after a larger buffer was freed', () => {
  const script = `
    Buffer.alloc(16 << 20, 1)
    gc()
    const before = process.memoryUsage.rss()
    const create = ${createMappedMemory}
    const buffers = Array.from({ length: 25 }, () => Buffer.from(create(4 << 20), 0, 4 << 20).fill(1))
    buffers.fill(undefined, 0, -1)
    gc()
    console.log(String((process.memoryUsage.rss() - before) >> 20))`
  const args = ['--expose-gc', '--single-threaded-gc', '--eval', script]
  const keptMebibytes = Number(execFileSync(process.execPath, args))
  expect(keptMebibytes).toBeLessThan(30)
})
