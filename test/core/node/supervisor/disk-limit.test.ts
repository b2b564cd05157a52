import { statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, test, vi } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { chooseDiskLimit, safeDiskLimit } from '../../../../core/node/supervisor/disk-limit.ts'
import type { Log } from '../../../../shared/log.ts'

const cluster = ['cluster.nodes=a,b,c', 'cluster.node=a', `cluster.secret=${'s3cr'.repeat(10)}`]

async function choose(...set: readonly string[]) {
  const warn = vi.fn()
  const log = { warn } as unknown as Log
  const limit = await chooseDiskLimit(loadConfig({ env: {}, set }), tmpdir(), 2, log)
  return { limit, hasWarned: warn.mock.calls.length > 0 }
}

test('the safe limit grows with the shards, up to a third of the volume', () => {
  expect([1, 8].map((shards) => safeDiskLimit(30e9, shards))).toEqual([1.25e9, 3e9])
  expect(safeDiskLimit(1e9, 1)).toBe(333e6)
})

test('it is the default, and a lower setting holds, in a cluster with a warning', async () => {
  const { blocks, frsize } = statfsSync(tmpdir())
  expect(await choose()).toEqual({ limit: safeDiskLimit(blocks * frsize, 2), hasWarned: false })
  const low = 'disk_free_limit.absolute=50MB'
  expect(await choose(low)).toEqual({ limit: 50e6, hasWarned: false })
  expect(await choose(low, ...cluster)).toEqual({ limit: 50e6, hasWarned: true })
  expect(await choose('disk_free_limit.absolute=2GB', ...cluster)).toEqual({
    limit: 2e9,
    hasWarned: false,
  })
  expect((await choose('disk_free_limit.relative=1000', ...cluster)).hasWarned).toBe(false)
})
