// Any Unicode code point but the surrogates. For its own unit 'binary', fast-check fills a map with all of them,
// which takes a second and slows down every later garbage collection of the process.

import * as fc from 'fast-check'

export const codePoint: fc.Arbitrary<string> = fc
  .nat(0x10ffff - 0x800)
  .map((index) => String.fromCodePoint(index < 0xd800 ? index : index + 0x800))
