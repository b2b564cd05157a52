// The package lmdb 3.5.6 wrote the text about a refused write beyond its buffer, which later ended the process. The
// length of that text depends on uninitialized memory, so one process alone does not always show it.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { hasPrlimit } from '../../../support/open-files-limit.ts'
import { newFolder, removeFolders } from '../store-bench.ts'

afterAll(removeFolders)

test.runIf(hasPrlimit)('a process survives writes that the disk refuses', () => {
  const program = join(import.meta.dirname, 'refused-writer.js')
  for (const kibibytes of [128, 256, 512, 1024, 2048, 4096]) {
    const command = [`--fsize=${kibibytes * 1024}`, process.execPath, program, newFolder()]
    const { signal, stdout } = spawnSync('prlimit', command, {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    expect(signal).toBeNull()
    expect(Number(stdout)).toBeGreaterThan(1000)
  }
})
