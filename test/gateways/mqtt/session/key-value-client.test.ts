// What the client of the key-value store asks for when many want the same, or much.

import { describe, expect, test, vi } from 'vitest'
import { KeyValueClient, questionsMax } from '../../../../gateways/mqtt/session/key-value-client.ts'
import { largeValueBytes } from '../../../../shared/bus/control.ts'

interface Op {
  readonly keys?: readonly unknown[]
  readonly valueBytesMax?: number
}

const key = Buffer.from('k')
const largeValue = (): Buffer => Buffer.alloc(2 * largeValueBytes)

function setUp() {
  const open: { op: Op; onReply(reply: object): void }[] = []
  const request = (_shard: number, op: Op, { onReply }: (typeof open)[number]) =>
    open.push({ op, onReply })
  return { open, client: new KeyValueClient({ request } as never) }
}

/** A store with one large row. Each read of its value gives a new copy. */
function withLargeRow(kind: string) {
  const { open, client } = setUp()
  const row = { fill: 1, largeVersion: 1, reads: 0 }
  const got: Uint8Array[] = []
  const ask = (): void => {
    if (kind === 'get') client.get('t', key, (value) => got.push(value as Uint8Array))
    else client.scan('t', key, '#', null, 100, ([first]) => got.push(first?.[1] as Uint8Array))
  }
  const answer = (count = Number.POSITIVE_INFINITY): void => {
    for (let i = 0; i < count && open.length > 0; i++) {
      const { op, onReply } = open.shift() as (typeof open)[number]
      const { keys = [], valueBytesMax } = op
      const { fill, largeVersion } = row
      expect(keys.length).toBeLessThanOrEqual(questionsMax)
      if (valueBytesMax === undefined) {
        row.reads++
        onReply({ values: [largeValue().fill(fill, largeValueBytes)], largeVersion })
      } else onReply({ values: keys.map(() => 'tooLarge'), largeKey: Buffer.of(), largeVersion })
      expect(open.filter((each) => !each.op.valueBytesMax).length).toBeLessThanOrEqual(1)
    }
  }
  return { answer, ask, got, row }
}

describe.each(['get', 'scan'])('a large value that is found by %s', (kind) => {
  test('is read once for all who ask, at one moment or later', () => {
    const { answer, ask, got, row } = withLargeRow(kind)
    for (let i = 0; i < 600; i++) ask()
    answer()
    ask()
    answer()
    expect([row.reads, got.length]).toEqual([1, 601])
    expect(new Set(got.map(({ buffer }) => buffer)).size).toBe(1)
  })

  test('is read again after a write, and kept once if it is the same', () => {
    const { answer, ask, got, row } = withLargeRow(kind)
    for (const fill of [1, 1, 2]) {
      Object.assign(row, { fill, largeVersion: row.largeVersion + 1 })
      ask()
      answer()
    }
    expect(got.map((value) => value.at(-1))).toEqual([1, 1, 2])
    expect([row.reads, new Set(got.map(({ buffer }) => buffer)).size]).toEqual([3, 2])
  })
})

test('a read that has begun does not serve a client who has seen a later version', () => {
  const { open, client } = setUp()
  const got: unknown[] = []
  const askAt = (largeVersion: number): void => {
    client.get('t', key, (value) => got.push(value?.[0]))
    open.pop()?.onReply({ values: ['tooLarge'], largeVersion })
  }
  askAt(1)
  askAt(2)
  for (const largeVersion of [1, 2])
    open.shift()?.onReply({ values: [largeValue().fill(largeVersion)], largeVersion })
  expect(got).toEqual([1, 2])
})

test('waiting writers go on only until the store is busy again', () => {
  const { open, client } = setUp()
  const write = vi.fn(() => client.write('t', key, Buffer.alloc(9e6), () => {}))
  write()
  client.whenFree(write)
  client.whenFree(write)
  for (const calls of [2, 3]) {
    open.shift()?.onReply({})
    expect(write).toHaveBeenCalledTimes(calls)
  }
})
