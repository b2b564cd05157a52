import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { compileAheadFlags, optimizerFlags } from '../../../shared/system/optimizer.ts'

// While a process runs, V8 would only print that it does not know a flag.
test('this Node.js has the flags that make it optimize sooner', () => {
  expect(spawnSync(process.execPath, [...optimizerFlags, '--eval', '0']).status).toBe(0)
})

test('this Node.js has the flags that make it compile ahead', () => {
  expect(spawnSync(process.execPath, [...compileAheadFlags, '--eval', '0']).status).toBe(0)
})
