// Requests to the key-value store that share a commit.

import { join } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { RowFile } from '../../../../core/cluster/replica/row-file.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { collectWrite } from '../../../../core/store/metadata/key-value-changes.ts'
import { KeyValueQueue } from '../../../../core/store/metadata/key-value-queue.ts'
import { KeyValueStore } from '../../../../core/store/metadata/key-value-store.ts'
import { applyBatches, RowBatch } from '../../../../core/store/metadata/row-batch.ts'
import type { KeyValueOp } from '../../../../shared/bus/control.ts'
import { pack, unpack } from '../../../../shared/bus/control.ts'
import { newFolder, removeFolders } from '../store-bench.ts'
import { commit } from './commit.ts'

afterAll(removeFolders)

const table = 't'
const write = (key: string, value: string | null): KeyValueOp => ({
  op: 'keyValueWrite',
  table,
  rows: [[Buffer.from(key), value === null ? null : Buffer.from(value)]],
})
const get = (key: string): KeyValueOp => ({ op: 'keyValueGet', table, keys: [Buffer.from(key)] })
const take = (key: string): KeyValueOp => ({ op: 'keyValueTake', table, key: Buffer.from(key) })
const all = { prefix: Buffer.of(), filter: null, after: null, bytesMax: 1000 }
const scan: KeyValueOp = { op: 'keyValueScan', table, ...all }

const withoutVersion = (answer: object): object => ({ ...answer, largeVersion: undefined })

function openStore(file?: RowFile): KeyValueStore {
  const store = new KeyValueStore(newFolder(), file)
  onTestFinished(() => store.close())
  return store
}

/** A queue in front of a replicated store. `told` gets each answer, and `{}` for a write. */
function openQueue(now = (): number => 0) {
  const path = join(newFolder(), 'rows')
  const file = new RowFile(nodeDisk, path)
  const store = openStore(file)
  const told: unknown[] = []
  const queue = new KeyValueQueue(
    store,
    (report) => {
      if ('reply' in report) told.push(withoutVersion(unpack(Buffer.from(report.reply))))
      else if ('position' in report) while (told.length < report.position) told.push({})
    },
    now,
  )
  let position = 0
  const add = (...ops: readonly KeyValueOp[]): void => {
    for (const op of ops) {
      position++
      if (op.op !== 'keyValueWrite' || op.isRepeated)
        queue.add({ request: 1, op: Buffer.from(pack(op)) })
      else {
        const batch = new RowBatch()
        collectWrite(op, batch)
        queue.add({ keyValuePosition: position, rows: batch.take() })
      }
    }
  }
  const replicated = (): string[] =>
    [...applyBatches([], new RowFile(nodeDisk, path).read())].map(
      ({ value }) => `${Buffer.from(value)}`,
    )
  return { add, append: vi.spyOn(file, 'append'), queue, replicated, store, told }
}

test('writes, takes and repeated writes share one commit with the reads between them', () => {
  const { add, append, queue, told } = openQueue()
  const repeated = { ...write('b', '2'), isRepeated: true } as KeyValueOp
  add(write('a', '1'), get('a'), take('a'), get('a'), repeated, get('b'))
  queue.work()
  const [one, two] = [Buffer.from('1'), Buffer.from('2')]
  expect(told).toEqual([
    {},
    { values: [one] },
    { value: one },
    { values: [null] },
    {},
    { values: [two] },
  ])
  expect(append).toHaveBeenCalledOnce()
})

test('the answers are those of one request after the other, wherever commits end or fail', async () => {
  const key = fc.constantFrom('a', 'b', 'c')
  const op = fc.oneof(
    fc.tuple(key, fc.option(fc.string({ minLength: 1 }))).map((row) => write(...row)),
    key.map(get),
    key.map(take),
    fc.constant(scan),
  )
  const failures = fc.array(fc.constantFrom('table', 'replication'), { maxLength: 4 })
  const property = fc.property(
    fc.array(op, { maxLength: 30, size: 'max' }),
    failures,
    (ops, planned) => {
      let now = 0
      const { add, append, queue, replicated, store, told } = openQueue(() => (now += 7))
      const transact = store.transact.bind(store)
      const failIf = (what: string): void => {
        if (planned[0] === what) throw new Error(`no space left for the ${planned.shift()}`)
      }
      store.transact = (work) =>
        transact(() => {
          const result = work()
          failIf('table')
          return result
        })
      append.mockImplementation(function (this: RowFile, ...batches) {
        failIf('replication')
        RowFile.prototype.append.apply(this, batches)
      })
      add(...ops)
      while (told.length < ops.length) {
        try {
          queue.work()
        } catch (error) {
          expect(String(error)).toContain('no space left')
        }
      }
      const plain = openStore()
      expect(told).toEqual(ops.map((each) => withoutVersion(commit(plain, () => plain.run(each)))))
      const { rows } = plain.scan({ op: 'keyValueScan', table, ...all })
      expect(replicated().sort()).toEqual(rows.map(([, value]) => `${value}`).sort())
    },
  )
  await fc.assert(property, { numRuns: 30 })
})

test('nobody hears of a change before it is replicated, but earlier reads are answered', () => {
  const { add, append, queue, told } = openQueue()
  append.mockImplementation(() => {
    throw new Error('no space left')
  })
  add(get('a'), write('a', '1'), get('a'))
  expect(() => queue.work()).toThrow('no space left')
  add(get('a'))
  expect(() => queue.work()).toThrow('no space left')
  expect(told).toEqual([{ values: [null] }])
})

test('large answers do not pile up behind a write', () => {
  const { add, queue, store, told } = openQueue()
  const run = vi.spyOn(store, 'run')
  const waiting: number[] = []
  run.mockImplementation(function (this: KeyValueStore, op) {
    waiting.push(run.mock.calls.length - told.length)
    return KeyValueStore.prototype.run.call(this, op)
  })
  add(write('a', 'x'.repeat(600_000)), ...Array<KeyValueOp>(10).fill(get('a')))
  queue.work()
  expect(told).toHaveLength(11)
  expect(Math.max(...waiting)).toBe(2)
})
