import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'amqplib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ThreadWatch } from '../../core/node/supervisor/thread-watch.ts'
import { createDoorbell, Doorbell } from '../../shared/bus/doorbell.ts'
import { createNodeWords } from '../../shared/bus/link.ts'
import { createLog } from '../../shared/log.ts'
import { startNode } from '../support/broker.ts'
import { HttpApi } from '../support/http-api.ts'
import { allowHangs, hang } from '../support/hung-thread.ts'
import { pause } from '../support/wait.ts'

test('a vital thread is reported once, and only after a whole timeout without an answer', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const onVitalHung = vi.fn()
  const log = createLog(() => {})
  const watch = new ThreadWatch({ timeoutMs: 1000, nodeWords: createNodeWords(), log, onVitalHung })
  const bell = createDoorbell()
  watch.add('slow', bell, 'vital')
  watch.add('waits for the disk', createDoorbell(), 'background')
  watch.add('crashed', createDoorbell(), 'vital')
  watch.remove('crashed')
  watch.start()
  for (let turn = 0; turn < 3; turn++) {
    vi.advanceTimersByTime(1000)
    new Doorbell(bell).seen()
  }
  expect(onVitalHung).not.toHaveBeenCalled()
  vi.advanceTimersByTime(3000)
  expect(onVitalHung.mock.calls).toEqual([['slow']])
})

test('a node names the threads that hang, and is out of service while a shard does', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'warren-test-'))
  const env = allowHangs(folder)
  const settings = ['shards=2', 'thread_timeout=1s']
  const broker = await startNode({ env, listen: ['http'], settings })
  onTestFinished(() => {
    rmSync(folder, { recursive: true })
    return broker.stop()
  })
  const api = new HttpApi(broker)
  const health = async (): Promise<unknown> => (await api.get('/health/checks/is-in-service')).body
  // On a busy machine, any thread may miss so short a timeout for a moment.
  const hungThreads = (): string[] => {
    const lines = `${broker.process?.output()}`.matchAll(/the thread '(.+?)' (has not|answers)/g)
    const latest = new Map([...lines].map(([, name = '', verb]) => [name, verb]))
    return [...latest.keys()].filter((name) => latest.get(name) === 'has not').sort()
  }
  // The API needs the shards while it loads.
  await health()

  const releases = [await hang(env, 'log 0'), await hang(env, 'metadata')]
  await expect.poll(hungThreads).toEqual(['log 0', 'metadata'])
  await expect.poll(health).toEqual({ status: 'ok' })

  releases.push(await hang(env, 'shard 1'))
  await expect.poll(hungThreads).toEqual(['log 0', 'metadata', 'shard 1'])
  await expect.poll(health).toEqual({ status: 'failed', reason: expect.stringContaining('hangs') })

  for (const release of releases) release()
  await expect.poll(hungThreads).toEqual([])
  await expect.poll(health).toEqual({ status: 'ok' })
})

test('the metadata thread does not count as hung while it keeps committing to a slow disk', async () => {
  const env = { NODE_OPTIONS: `--require "${import.meta.dirname}/../support/slow-syncs.cjs"` }
  const broker = await startNode({ env, settings: ['shards=1', 'thread_timeout=3s'] })
  onTestFinished(() => broker.stop())
  const connection = await connect(`amqp://127.0.0.1:${broker.port}`, { noDelay: true })
  connection.on('error', () => {})
  // New requests arrive during each commit, for longer than the timeout.
  const declared: Promise<unknown>[] = []
  for (let i = 0; i < 100; i++, await pause(50))
    declared.push((await connection.createChannel()).assertExchange(`e${i}`, 'direct'))
  await Promise.all(declared)
  expect(broker.process?.output()).not.toContain("'metadata' has not answered")
})
