// Whoever can write the compile cache decides what runs, so it matters where it is kept.

import { execFileSync } from 'node:child_process'
import {
  chownSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { warrenVersion } from '../../shared/version.ts'
import { root } from '../support/source-tree.ts'

let home: string
let cache: string

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'warren-cache-'))
  cache = join(home, 'dist/compile-cache')
  for (const file of ['package.json', 'dist/core/main.js', 'dist/core/cli/cli.cjs'])
    cpSync(root + file, join(home, file))
})
afterEach(() => rmSync(home, { recursive: true }))

function runWarren(env = {}): void {
  const script = `umask 0; exec '${process.execPath}' dist/core/main.js version`
  const output = execFileSync('/bin/sh', ['-c', script], {
    cwd: home,
    env: { TMPDIR: home, ...env },
  })
  expect(`${output}`).toBe(`${warrenVersion}\n`)
  expect(existsSync(join(home, 'node-compile-cache'))).toBe(false)
}

const filesIn = (folder: string) =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).filter((each) => each.isFile())

test('it lies beside the code, for its owner alone', () => {
  runWarren()
  expect(filesIn(cache)).not.toEqual([])
  expect(statSync(cache).mode & 0o777).toBe(0o700)
})

test('NODE_COMPILE_CACHE moves it', () => {
  runWarren({ NODE_COMPILE_CACHE: join(home, 'other') })
  expect(filesIn(join(home, 'other'))).not.toEqual([])
  expect(existsSync(cache)).toBe(false)
})

test('a command runs without it if its folder cannot be made', () => {
  writeFileSync(cache, '')
  runWarren()
})

test.runIf(process.getuid?.() === 0)("root leaves none in a user's installation", () => {
  chownSync(join(home, 'dist/core'), 999, 999)
  runWarren()
  expect(existsSync(cache)).toBe(false)
})
