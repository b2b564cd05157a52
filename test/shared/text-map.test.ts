import { expect, test } from 'vitest'
import { textField } from '../../shared/message/value.ts'
import { mapKey, TextMap } from '../../shared/text-map.ts'
import { bindingIdentity } from '../../shared/topology/topology.ts'

const long = 'a'.repeat(20_000)
const texts = [
  ...['', '\0', 'a', long, `${long}\ud800`, `${long}\ud801`],
  ...Array.from({ length: 20 }, (_, i) => '\0'.repeat(16_375 + i)),
  // A client that knows the key of another text must not reach its entry.
  ...[mapKey(long), mapKey(mapKey(long)), mapKey(long).slice(1)],
]

test('no key is too long for V8 to hash it', () => {
  const binding = bindingIdentity({
    destinationKind: 'queue',
    destination: 'q',
    routingKey: '',
    arguments: [['h', textField(long)]],
  })
  for (const key of [...texts.map(mapKey), binding]) expect(key.length).toBeLessThan(16_384)
})

test('each text has an entry of its own', () => {
  const map = new TextMap<number>()
  for (const [index, text] of texts.entries()) map.set(text, index)
  expect([...map.values()]).toEqual([...texts.keys()])
  for (const [index, text] of texts.entries())
    expect([map.get(text), map.has(text), map.delete(text), map.has(text)]).toEqual([
      index,
      true,
      true,
      false,
    ])
  expect(map.size).toBe(0)
})
