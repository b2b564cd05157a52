// The code cache must never change what runs.

import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { root } from '../support/source-tree.ts'

const require = createRequire(import.meta.url)
let dist: string

/** Loads a bundle as a new process would. Returns its result, and whether it has tried to write a cache. */
function start(): [unknown, boolean] {
  const loader = require.resolve(join(dist, 'shared/load-bundle.cjs'))
  delete require.cache[loader]
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  try {
    return [require(loader).load('bundle.cjs')(), vi.getTimerCount() > 0]
  } finally {
    vi.runAllTimers().useRealTimers()
  }
}

beforeEach(() => {
  dist = mkdtempSync(join(tmpdir(), 'warren-cache-'))
  cpSync(`${root}.ci/load-bundle.cjs`, join(dist, 'shared/load-bundle.cjs'))
  writeFileSync(join(dist, 'bundle.cjs'), "module.exports = () => 'old'")
})
afterEach(() => rmSync(dist, { recursive: true }))

it('a cache is written once, and again for other code of the same length', () => {
  expect(start()).toEqual(['old', true])
  expect(start()).toEqual(['old', false])
  writeFileSync(join(dist, 'bundle.cjs'), "module.exports = () => 'new'")
  expect(start()).toEqual(['new', true])
})

it('a damaged cache is replaced', () => {
  start()
  const [runtime = ''] = readdirSync(join(dist, 'code-cache'))
  const path = join(dist, 'code-cache', runtime, 'bundle.bin')
  const good = readFileSync(path, 'latin1')
  for (const damaged of ['', good.slice(0, -9), good.replace('old', 'bad')]) {
    writeFileSync(path, damaged, 'latin1')
    expect(start()).toEqual(['old', true])
    expect(start()).toEqual(['old', false])
  }
})

it('a cache that cannot be written is no error', () => {
  writeFileSync(join(dist, 'code-cache'), '')
  expect(start()).toEqual(['old', true])
  expect(start()).toEqual(['old', true])
})

it('a broker that changes a flag of V8 while it runs does not spoil the cache for the next start', () => {
  const load = "require('./shared/load-bundle.cjs').load('bundle.cjs')"
  const changeFlag = "require('node:v8').setFlagsFromString('--heap-growing-percent=50')"
  const writesCache = (...steps: string[]): boolean => {
    const script = `let save
      setTimeout = (callback, _, ...values) => ({ unref: () => (save = () => callback(...values)) })
      ${steps.join('\n')}
      save?.()
      console.log(save !== undefined)`
    writeFileSync(join(dist, 'main.cjs'), script)
    return execFileSync(process.execPath, [join(dist, 'main.cjs')]).includes('true')
  }
  expect(writesCache(load, changeFlag)).toBe(true)
  expect(writesCache(load)).toBe(true)
  expect(writesCache(changeFlag, load)).toBe(false)
  expect(writesCache(load)).toBe(false)
})

it('the build leaves a shard nothing to compile, while other bundles wait for their first start', () => {
  writeFileSync(join(dist, 'bundle.cjs'), 'module.exports = function takeOver() { return 1 }')
  cpSync(join(dist, 'bundle.cjs'), join(dist, 'core/shard/bundle.cjs'))
  // V8 prints the bytecode of that function when it compiles it.
  const flags = ['--print-bytecode', '--print-bytecode-filter=takeOver']
  const compilesIn = (call: string): boolean => {
    writeFileSync(join(dist, 'main.cjs'), `require('./shared/load-bundle.cjs').${call}`)
    return execFileSync(process.execPath, [...flags, join(dist, 'main.cjs')]).includes('takeOver')
  }
  const atBuildAndCall = (path: string) =>
    [`precompile('${path}')`, `load('${path}')()`].map(compilesIn)
  expect(atBuildAndCall('core/shard/bundle.cjs')).toEqual([true, false])
  expect(atBuildAndCall('bundle.cjs')).toEqual([false, true])
})
