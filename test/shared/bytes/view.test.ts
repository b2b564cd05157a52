import { describe, expect, test } from 'vitest'
import { matchesAt, viewOf } from '../../../shared/bytes/view.ts'

describe('viewOf', () => {
  test('covers exactly the memory of the array and is made once', () => {
    const memory = new SharedArrayBuffer(16)
    const bytes = new Uint8Array(memory, 4, 8)
    const view = viewOf(bytes)
    view.setUint32(0, 0x0102_0304)
    expect([...new Uint8Array(memory).subarray(4, 8)]).toEqual([1, 2, 3, 4])
    expect(view.byteLength).toBe(8)
    expect(viewOf(bytes)).toBe(view)
    expect(viewOf(bytes.subarray(1))).not.toBe(view)
  })

  test('does not show when arrays are compared', () => {
    const bytes = Uint8Array.of(1, 2)
    viewOf(bytes)
    expect(bytes).toEqual(Uint8Array.of(1, 2))
    expect(Object.keys(bytes)).toEqual(['0', '1'])
  })
})

test('matchesAt finds a difference in any byte, and looks at no others', () => {
  for (let size = 0; size <= 13; size++) {
    const key = Uint8Array.from({ length: 16 }, (_, i) => i + 1)
    for (let changed = 0; changed < 19; changed++) {
      const bytes = Uint8Array.of(0, 0, 0, ...key)
      bytes[changed] = 0xff
      const isOutside = changed < 3 || changed >= 3 + size
      expect(matchesAt(viewOf(bytes), 3, viewOf(key), size)).toBe(isOutside)
    }
  }
})
