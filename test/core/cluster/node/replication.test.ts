import { mkdtempSync, rmSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import timers from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { JetStreamFeed } from '../../../../core/cluster/nats/jetstream.ts'
import type { ReplicationParts } from '../../../../core/cluster/node/replication.ts'
import { Replication } from '../../../../core/cluster/node/replication.ts'

test('a copy that finds no room is tried less and less often, and the log says what helps', async () => {
  const scratch = mkdtempSync(join(tmpdir(), 'warren-replication-'))
  const seconds: number[] = []
  const delay = vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 0) => {
    if (seconds.push(ms / 1000) === 8) throw new Error('enough')
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    delay.mockRestore()
    syncBuiltinESMExports()
    rmSync(scratch, { recursive: true })
  })
  const log = { info: vi.fn(), warn: vi.fn() }
  const replication = new Replication({
    plan: { own: { name: 'a' }, members: { nodes: [] } },
    directory: { scratch, replica: join(scratch, 'replica') },
    log,
    onCopying: () => {},
    openSnapshot: async () => {
      throw Object.assign(new Error('failed'), { code: seconds.length === 1 ? 'EPIPE' : 'ENOSPC' })
    },
  } as unknown as ReplicationParts)
  await expect(replication['copyFromLeader']({} as JetStreamFeed)).rejects.toThrow('enough')
  expect(seconds).toEqual([10, 1, 20, 40, 80, 160, 300, 300])
  expect(log.warn.mock.lastCall?.[0]).toMatch(/make room, or .* remove .*replica/)
})

test('during a disk alarm, a large feed is not kept for a member that takes nothing of it', async () => {
  const scratch = mkdtempSync(join(tmpdir(), 'warren-replication-'))
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => {
    clock.mockRestore()
    rmSync(scratch, { recursive: true })
  })
  const replication = new Replication({
    plan: { own: { name: 'a' }, members: { nodes: [] } },
    directory: { scratch, replica: join(scratch, 'replica') },
  } as unknown as ReplicationParts)
  const member = { syncedByAll: 1, purgeForMajority: vi.fn() }
  const purgesWithin = async (seconds: number, bytes: number, hasAlarm: boolean) => {
    Object.assign(replication, { member, feed: { placeLeaders: async () => bytes } })
    member.purgeForMajority.mockClear()
    for (const end = now + seconds * 1000; now < end; now += 1000)
      await replication.maintain([], 1e9, hasAlarm)
    return member.purgeForMajority.mock.calls.length > 0
  }
  expect(await purgesWithin(30, 500e6, false)).toBe(false)
  expect(await purgesWithin(30, 10e6, true)).toBe(false)
  expect(await purgesWithin(1, 500e6, true)).toBe(true)
  member.syncedByAll++
  expect(await purgesWithin(15, 500e6, true)).toBe(false)
  expect(await purgesWithin(15, 500e6, true)).toBe(true)
})
