import { expect, test } from 'vitest'
import { pack, unpack } from '../../../shared/bus/control.ts'

test.each([0, 20, 70, 300, 70_000])('U+FEFF stays before %i characters, in keys too', (length) => {
  const text = `\ufeff${'a'.repeat(length)}`
  const value = { [text]: text, [text.slice(1)]: [`\ufeff${text}`] }
  expect(unpack(pack(value))).toEqual(value)
})

test("the program's own TextDecoder is left as it was", () => {
  expect(new TextDecoder().ignoreBOM).toBe(false)
})
