// A client may publish to the same few hundred topics again and again, and each time its permission is checked.

import type { NameMatcher } from './regex-matcher.ts'

export type NameTest = Pick<NameMatcher, 'test'>

/** All matchers of a thread remember so many results together, which take up to 30 MB. Then they forget them all. */
const resultsMax = 50_000
const nameLengthMax = 255

const filled: Map<string, boolean>[] = []
let results = 0

export class RememberingMatcher implements NameTest {
  readonly #matcher: NameTest
  readonly #known: Map<string, boolean> = new Map()

  constructor(matcher: NameTest) {
    this.#matcher = matcher
  }

  test(name: string): boolean {
    if (name.length > nameLengthMax) return this.#matcher.test(name)
    let matches = this.#known.get(name)
    if (matches !== undefined) return matches
    matches = this.#matcher.test(name)
    if (++results > resultsMax) {
      for (const each of filled.splice(0)) each.clear()
      results = 1
    }
    if (this.#known.size === 0) filled.push(this.#known)
    this.#known.set(name, matches)
    return matches
  }
}
