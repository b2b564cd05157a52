// Without the gate, each of these processes would hang for ever.

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { PATIENCE_MS } from '../../../support/wait.ts'

test.each(['exit', 'terminate'])('%s ends a thread that is inside a transaction', (ending) => {
  const folder = mkdtempSync(join(tmpdir(), 'warren-gate-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const program = join(import.meta.dirname, 'interrupted-writer.js')
  const { status, stderr } = spawnSync(process.execPath, [program, ending, folder], {
    timeout: PATIENCE_MS,
    killSignal: 'SIGKILL',
  })
  expect(status, String(stderr)).toBe(7)
})
