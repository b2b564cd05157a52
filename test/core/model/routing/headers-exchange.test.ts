// The lists of a headers exchange, compared with a search through all bindings.

import { expect, test } from 'vitest'
import { headersExchange } from '../../../../core/model/routing/headers-exchange.ts'
import { noFacts } from '../../../../core/model/routing/router.ts'
import { sameFieldValue } from '../../../../shared/message/field-equality.ts'
import type { FieldTable, FieldValue } from '../../../../shared/message/value.ts'
import { fieldOf, textField } from '../../../../shared/message/value.ts'
import type {
  BindingRecord,
  BindingTable,
  RouteInput,
} from '../../../../shared/topology/records.ts'
import { Random } from '../../../sim/random.ts'

/** Some of these are equal although their types differ, and others differ although they look the same. */
const values: readonly FieldValue[] = [
  { type: 'V', value: null },
  { type: 't', value: true },
  { type: 'b', value: 1 },
  { type: 'l', value: 1n },
  { type: 'T', value: 1 },
  { type: 'l', value: 2n ** 60n },
  { type: 'l', value: 2n ** 60n + 1n },
  { type: 'd', value: 1 },
  { type: 'f', value: 1 },
  { type: 'd', value: Number.NaN },
  { type: 'D', value: { scale: 0, unscaled: 1 } },
  { type: 'S', value: '\ufeffä' },
  { type: 'x', value: Buffer.from('\ufeffä') },
  { type: 'S', value: Uint8Array.of(0xff) },
  { type: 'x', value: Uint8Array.of(0xfe) },
  { type: 'S', value: 'A' },
  { type: 'A', value: [] },
  { type: 'F', value: [] },
]

/** The target is a number, since the table does not look at it. */
function bindingOf(target: number, mode: string, fields: FieldTable): BindingRecord {
  const args = [['x-match', textField(mode)], ...fields]
  return { destination: target, arguments: args } as unknown as BindingRecord
}

function search(table: BindingTable, headers: FieldTable) {
  const input = { facts: { ...noFacts, headers: () => headers }, steps: 0 } as RouteInput
  const found: unknown[] = []
  table.match(input, found)
  return { found: new Set(found), steps: input.steps }
}

function isMatch({ arguments: [mode, ...fields] }: BindingRecord, headers: FieldTable): boolean {
  const hits = fields.map(([key, wanted]) => {
    const header = fieldOf(headers, key)
    return header !== undefined && (wanted.type === 'V' || sameFieldValue(wanted, header))
  })
  return mode?.[1].value === 'all' ? !hits.includes(false) : hits.includes(true)
}

test('a message finds exactly the bindings that match it, while bindings come and go', () => {
  const random = new Random(1)
  const someFields = (): FieldTable =>
    Array.from({ length: random.below(4) }, () => [
      `k${random.below(3)}`,
      random.pick(values) as FieldValue,
    ])
  const table = headersExchange.createTable([])
  const bindings: BindingRecord[] = []
  for (let target = 0; target < 3000; target++) {
    const binding = bindingOf(target, random.chance(0.5) ? 'all' : 'any', someFields())
    bindings.push(binding)
    table.add(binding)
    for (const gone of bindings.splice(random.below(200), 1)) table.remove(gone)
    const headers = someFields()
    const matching = bindings.filter((each) => isMatch(each, headers))
    expect(search(table, headers).found).toEqual(new Set(matching.map((each) => each.destination)))
  }
})

test.each(['all', 'any'])('a message is not compared with the bindings of others: %s', (mode) => {
  const table = headersExchange.createTable([])
  const shared: FieldTable = mode === 'all' ? [['region', textField('eu')]] : []
  const fieldsOf = (id: number): FieldTable => [...shared, ['tenant', textField(`${id}`)]]
  for (let id = 0; id < 10_000; id++) table.add(bindingOf(id, mode, fieldsOf(id)))
  const { found, steps } = search(table, fieldsOf(77))
  expect([...found]).toEqual([77])
  expect(steps).toBeLessThan(50)
})

test('a header that is repeated passes over its bindings once', () => {
  const table = headersExchange.createTable([])
  const field = ['h', textField('')] as const
  for (let id = 0; id < 1000; id++) table.add(bindingOf(id, 'all', [field]))
  const { found, steps } = search(table, new Array(1000).fill(field))
  expect(found.size).toBe(1000)
  expect(steps).toBeLessThan(20_000)
})

test('a table in a header is read once, however many bindings ask for one', () => {
  const table = headersExchange.createTable([])
  const nested = (field: FieldValue): FieldTable => [['h', { type: 'F', value: [['n', field]] }]]
  for (let id = 0; id < 100; id++) table.add(bindingOf(id, 'all', nested({ type: 'I', value: id })))
  let reads = 0
  const counting = {
    type: 'I',
    get value() {
      reads++
      return 7
    },
  } as const
  expect([...search(table, nested(counting)).found]).toEqual([7])
  expect(reads).toBe(1)
})
