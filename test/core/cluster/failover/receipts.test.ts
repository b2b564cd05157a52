// Changes of the key-value store whose answers were lost with the leader.

import { hash } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { KeyValueRequests } from '../../../../core/shard/requests/key-value-requests.ts'
import { KeyValueStore } from '../../../../core/store/metadata/key-value-store.ts'
import { NoMetadata } from '../../../../core/store/metadata/metadata-store.ts'
import type { KeyValueOp } from '../../../../shared/bus/control.ts'
import { unpack } from '../../../../shared/bus/control.ts'
import { commit } from '../../store/metadata/commit.ts'
import { itemsOf, rig } from './journal-rig.ts'

const table = 't'
const key = Buffer.from('key')
const [older, newer] = [Buffer.from('older'), Buffer.from('newer')]
const take = { op: 'keyValueTake', table, key }
const write = (value: Buffer) => ({ op: 'keyValueWrite', table, rows: [[key, value]] })

/** A journal whose leaders share one store. */
async function withStore() {
  const folder = await mkdtemp(join(tmpdir(), 'warren-receipts-'))
  const store = new KeyValueStore(folder)
  onTestFinished(async () => {
    await store.close()
    await rm(folder, { recursive: true })
  })
  const metadata = new NoMetadata()
  metadata.readKeyed = (op, answer) => answer(commit(store, () => store.run(unpack(op))))
  metadata.writeKeyed = (rows) => {
    commit(store, () => store.write(rows))
    return 0
  }
  const requests = new KeyValueRequests(metadata)
  const { journal, gateway, leader, takeOver, restored } = rig()
  const run = (op: unknown): object => {
    const answers: object[] = []
    requests.run(op as KeyValueOp, (answer) => answers.push(answer))
    expect(answers).toHaveLength(1)
    return answers[0] as object
  }
  /** Returns what the leader gets. */
  const ask = (said: object) => {
    gateway({ request: 5, said })
    return itemsOf(journal.toLeader).at(-1)?.said
  }
  /** Returns the answers of the next leader. */
  const repeat = (): object[] => {
    const last = takeOver().map(({ said = {} }) => said)
    return [...restored, ...last].filter((op) => 'table' in op).map(run)
  }
  return { run, ask, repeat, leader }
}

test.each([
  [older, null],
  [newer, newer],
])('a row is deleted only if it is unchanged (%s)', async (value, left) => {
  const { run, ask } = await withStore()
  run(write(value))
  run(ask({ op: 'keyValueWrite', table, rows: [[key, null]], ifHeads: [older.subarray(0, 3)] }))
  expect(run(take)).toEqual({ value: left })
})

test.each([
  [older, null],
  [Buffer.concat([older, older]), Buffer.concat([older, older])],
])('a row is deleted by its digest only if all of it is the same (%s)', async (value, left) => {
  const { run, ask } = await withStore()
  run(write(value))
  run(
    ask({
      op: 'keyValueWrite',
      table,
      rows: [[key, null]],
      ifDigests: [hash('sha256', older, 'buffer')],
    }),
  )
  expect(run(take)).toEqual({ value: left })
})

test.each([true, false])(
  'a repeated take gets the row unless another was first (%s)',
  async (isFirst) => {
    const { run, ask, repeat } = await withStore()
    run(write(older))
    if (!isFirst) run(take)
    run(ask(take))
    expect(repeat()).toEqual([{ value: isFirst ? older : null }])
  },
)

test.each([true, false])(
  'a repeated write has no effect if it was committed (%s)',
  async (isCommitted) => {
    const { run, ask, repeat } = await withStore()
    const sent = ask(write(older))
    if (isCommitted) run(sent)
    run(write(newer))
    expect(repeat()).toEqual([{}])
    expect(run(take)).toEqual({ value: isCommitted ? newer : older })
  },
)

test('a write is repeated before any gateway reads again', () => {
  const { gateway, takeOver, restored } = rig()
  gateway({ request: 5, said: write(older) })
  expect(takeOver()).toEqual([])
  expect(restored.slice(-2)).toMatchObject([{ op: 'keyValueWrite' }, { op: 'restored' }])
})

test('the receipts of answered requests are removed', async () => {
  const { run, ask, leader } = await withStore()
  for (const op of [write(older), take, take, write(newer)])
    leader({ request: 5, said: run(ask(op)) })
  const all = { prefix: Buffer.alloc(0), filter: null, after: null, bytesMax: 1000 }
  expect(run({ op: 'keyValueScan', table: 'receipts', ...all })).toHaveProperty('rows.length', 1)
})
