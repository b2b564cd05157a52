// Finds the keys that match an MQTT topic filter in an ordered store, and skips those that can't. A
// key is a topic with its levels separated by zero bytes, which sort before all others. So all
// topics below a topic follow right behind it, and one seek skips them all.

import { behind, keptBytes } from './key-value-key.ts'

/**
 * Whether a key matches the filter. If its end was cut off, `matches` means that it may. If it
 * doesn't match, `skipTo` is the next key that can; undefined if there is none.
 */
export type PathVerdict =
  { readonly matches: true } | { readonly matches: false; readonly skipTo: Buffer | undefined }

const separator = 0
const dollar = 0x24
const match: PathVerdict = { matches: true }

export class PathFilter {
  private readonly prefix: Buffer
  /** The levels of the filter as bytes; undefined for `+`. */
  private readonly levels: readonly (Buffer | undefined)[]
  /** The filter ends with `#`. */
  private readonly open: boolean

  /** `prefix` is what all keys begin with. */
  constructor(prefix: Buffer, filter: string) {
    const levels = filter.split('/')
    this.open = levels.at(-1) === '#'
    if (this.open) levels.pop()
    this.prefix = prefix
    this.levels = levels.map((level) => (level === '+' ? undefined : Buffer.from(level)))
  }

  /** The first key that can match. */
  start(): Buffer {
    const levels: Buffer[] = []
    for (const level of this.levels) {
      if (level === undefined) break
      levels.push(level)
    }
    return this.path(levels)
  }

  /** Compares a key, which must begin with the prefix. */
  judge(key: Buffer): PathVerdict {
    const { levels, prefix } = this
    // A wildcard at the beginning doesn't match topics that begin with `$` [MQTT-4.7.2-1].
    if (levels[0] === undefined && key[prefix.length] === dollar) {
      return { matches: false, skipTo: behind(Buffer.concat([prefix, Buffer.of(dollar)])) }
    }
    const kept = keptBytes(key)
    let at = prefix.length
    for (let i = 0; i < levels.length; i++) {
      if (at > key.length) return this.deeper(key, i)
      let end = key.indexOf(separator, at)
      if (end < 0) end = key.length
      const wanted = levels[i]
      // The rest of the key was cut off. The caller has the whole key in the row and must compare
      // that.
      if (end >= kept && kept < key.length) return match
      if (wanted !== undefined) {
        const order = key.compare(wanted, 0, wanted.length, at, end)
        if (order < 0) {
          const skipTo = Buffer.concat([key.subarray(0, at), wanted])
          return { matches: false, skipTo }
        }
        if (order > 0) return this.behindParent(key, at)
      }
      at = end + 1
    }
    if (this.open || at > key.length) return match
    // The key has more levels than the filter, and so has everything below this path: skip all of
    // it.
    return { matches: false, skipTo: past(key.subarray(0, at - 1)) }
  }

  /** The key has fewer levels than the filter, so only keys below it can match. */
  private deeper(key: Buffer, level: number): PathVerdict {
    const wanted = this.levels[level]
    const below = Buffer.concat([key, Buffer.of(separator), wanted ?? Buffer.alloc(0)])
    return { matches: false, skipTo: below }
  }

  /**
   * The level at `at` sorts behind the one that the filter wants, so nothing else below its parent
   * matches.
   */
  private behindParent(key: Buffer, at: number): PathVerdict {
    if (at === this.prefix.length) return { matches: false, skipTo: undefined }
    return { matches: false, skipTo: past(key.subarray(0, at - 1)) }
  }

  private path(levels: readonly Buffer[]): Buffer {
    const parts: Buffer[] = [this.prefix]
    for (const [i, level] of levels.entries()) {
      if (i > 0) parts.push(Buffer.of(separator))
      parts.push(level)
    }
    return Buffer.concat(parts)
  }
}

/** The first key that is neither `path` nor below it. */
function past(path: Buffer): Buffer {
  return Buffer.concat([path, Buffer.of(separator + 1)])
}
