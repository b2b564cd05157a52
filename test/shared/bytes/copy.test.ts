import { describe, expect, test } from 'vitest'
import { copyBytes } from '../../../shared/bytes/copy.ts'

const SIZE = 6000
const source = Uint8Array.from({ length: SIZE }, (_, i) => (i * 7 + 3) & 0xff)

function sharedCopy(): Uint8Array {
  const bytes = new Uint8Array(new SharedArrayBuffer(SIZE))
  bytes.set(source)
  return bytes
}

describe('copyBytes', () => {
  const sources: [string, Uint8Array][] = [
    ['plain', source],
    ['Buffer', Buffer.from(source)],
    ['shared', sharedCopy()],
  ]
  for (const [name, src] of sources) {
    test(`copies any size from ${name} memory and touches nothing else`, () => {
      const sizes = [
        0, 1, 7, 8, 9, 15, 16, 17, 31, 33, 64, 127, 128, 129, 255, 256, 257, 1000, 4096, 5000,
      ]
      for (const shared of [false, true]) {
        for (const size of sizes) {
          for (const [from, to] of [
            [0, 0],
            [3, 5],
            [8, 16],
            [1, 9],
          ] as const) {
            const dst = shared
              ? new Uint8Array(new SharedArrayBuffer(SIZE)).fill(0xee)
              : new Uint8Array(SIZE).fill(0xee)
            copyBytes(src, from, dst, to, size)
            const wanted = new Uint8Array(SIZE).fill(0xee)
            wanted.set(source.subarray(from, from + size), to)
            expect(Buffer.compare(dst, wanted)).toBe(0)
          }
        }
      }
    })
  }

  test('refuses a long range that ends outside of either array, even if their memory goes on', () => {
    const short = sharedCopy().subarray(0, 1000)
    expect(() => copyBytes(short, 1, new Uint8Array(SIZE), 0, 1000)).toThrow(RangeError)
    expect(() => copyBytes(source, 0, short, 1, 1000)).toThrow(RangeError)
  })

  // A processor may change such bits when it loads them as a number.
  test.each([
    ['a signalling NaN', '010000000000f07f'],
    ['a quiet NaN with a payload', 'efbeadde0000f8ff'],
    ['the NaN that V8 uses for holes in arrays', 'fffff7fffffff7ff'],
    ['minus zero', '0000000000000080'],
    ['a subnormal number', '0100000000000000'],
  ])('keeps the bytes of %s, wherever they are', (_, hex) => {
    for (let size = 8; size <= 70; size++) {
      for (let at = 0; at + 8 <= size; at++) {
        const src = Buffer.from(source.subarray(0, size))
        src.write(hex, at, 'hex')
        const dst = Buffer.alloc(size)
        copyBytes(src, 0, dst, 0, size)
        if (!dst.equals(src)) expect(dst).toEqual(src)
      }
    }
  })
})
