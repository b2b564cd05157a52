// Reads DER, the format of certificates and revocation lists.

import type { Buffer } from 'node:buffer'
import { Tag } from './der-tags.ts'

/** OpenSSL also takes other encodings of tags and lengths. They are refused, so that both find the same fields. */
export class DerReader {
  private rest: Buffer

  constructor(bytes: Buffer) {
    this.rest = bytes
  }

  get isAtEnd(): boolean {
    return this.rest.length === 0
  }

  isAt(tag: number): boolean {
    return this.rest[0] === tag
  }

  skipIf(tag: number): void {
    if (this.isAt(tag)) this.take(tag)
  }

  /** The next element in milliseconds since 1970, if it is a time. */
  takeTime(): number | undefined {
    const tag = [Tag.utcTime, Tag.generalizedTime].find((each) => this.isAt(each))
    if (tag === undefined) return undefined
    const digits = this.take(tag).toString('latin1')
    const century = tag === Tag.generalizedTime ? '' : digits < '50' ? '20' : '19'
    return Date.parse(
      (century + digits).replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)/, '$1-$2-$3T$4:$5:'),
    )
  }

  /** The content of the next element, which must have this tag. */
  take(tag: number = Tag.sequence): Buffer {
    const { rest } = this
    const [, first = 0] = rest
    const start = first < 0x80 ? 2 : 2 + first - 0x80
    const isDefinite = first !== 0x80 && start <= Math.min(rest.length, 6)
    const end = start + (isDefinite && start > 2 ? rest.readUIntBE(2, start - 2) : first)
    if (rest[0] !== tag || !isDefinite || end > rest.length)
      throw new Error('a certificate is not in DER format')
    this.rest = rest.subarray(end)
    return rest.subarray(start, end)
  }

  enter(tag?: number): DerReader {
    return new DerReader(this.take(tag))
  }
}

/** The elements of a sequence of sequences. */
export function listIn(bytes: Buffer): DerReader[] {
  const list = new DerReader(bytes).enter()
  const elements: DerReader[] = []
  while (!list.isAtEnd) elements.push(list.enter())
  return elements
}
