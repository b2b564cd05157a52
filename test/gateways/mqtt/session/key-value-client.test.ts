// What the client of the key-value store asks for when many want the same, or much.

import { expect, test, vi } from 'vitest'
import { KeyValueClient, questionsMax } from '../../../../gateways/mqtt/session/key-value-client.ts'
import { largeValueBytes, SharedValues } from '../../../../gateways/mqtt/session/large-reads.ts'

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

test.each(['get', 'scan'])(
  '%s reads a large value a few times for all, and keeps it once',
  (kind) => {
    const { open, client } = setUp()
    const got: unknown[] = []
    for (let i = 0; i < 600; i++) {
      if (kind === 'get') client.get('t', key, (value) => got.push(value?.buffer))
      else client.scan('t', key, '#', null, 100, (rows) => got.push(rows[0]?.[1].buffer))
    }
    let reads = 0
    for (let next = open.shift(); next !== undefined; next = open.shift()) {
      const { keys = [], valueBytesMax } = next.op
      expect(keys.length).toBeLessThanOrEqual(questionsMax)
      if (valueBytesMax === undefined) {
        reads++
        next.onReply({ values: [largeValue()], rows: [[key, largeValue()]], next: null })
      } else next.onReply({ values: keys.map(() => 'tooLarge'), isTooLarge: true })
      expect(open.filter(({ op }) => !op.valueBytesMax).length).toBeLessThanOrEqual(1)
    }
    expect(reads).toBeLessThan(10)
    expect(got).toHaveLength(600)
    expect([...new Set(got)]).toEqual([expect.any(ArrayBuffer)])
  },
)

test('values that differ only at their end are not shared', () => {
  const values = new SharedValues()
  for (const value of [largeValue(), largeValue().fill(1, largeValueBytes)])
    expect(values.share(value)).toBe(value)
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
