import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextRound } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { lockDirectory } from '../../../../core/store/files/directory-lock.ts'

test('a process that stands still at its start does not take a free directory for a busy one', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'warren-lock-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  // From here, timers run before the result of a connect is seen.
  await nextRound()
  const locking = lockDirectory(dir)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600)
  const lock = await locking
  if (lock.kind === 'locked') lock.release()
  expect(lock.kind).toBe('locked')
})
