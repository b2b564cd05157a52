// The properties with which a client subscribes, or asks where a subscription would begin.

import { Buffer } from 'node:buffer'
import { decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { hashBytes } from '../../../shared/placement.ts'
import { BloomMatcher } from '../../../shared/stream/bloom.ts'
import type { FieldReader } from './frame-reader.ts'

export interface ReaderProperties {
  /** For the values of `filter.0`, `filter.1`, ... Undefined if there is none. */
  readonly matcher: BloomMatcher | undefined
  /** The first of those values, for operators. */
  readonly listedFilters: readonly string[]
  readonly matchUnfiltered: boolean
  readonly name: string
  readonly singleActive: boolean
  readonly superStream: string
}

const filterPrefix = viewOf(Buffer.from('filter.'))
/** A client may have tens of thousands, and the other clients would wait while they are decoded or listed. */
const listedFiltersMax = 100

/** The frame may also end before them. */
export function readReaderProperties(fields: FieldReader): ReaderProperties {
  const hashes: number[] = []
  const listedFilters: string[] = []
  const others = new Map<string, string>()
  for (let left = fields.end > fields.at ? fields.u32() : 0; left > 0; left--) {
    if (fields.skipStringWith(filterPrefix)) {
      const from = fields.skipString()
      if (hashes.push(hashBytes(fields.bytes, from, fields.at)) <= listedFiltersMax)
        listedFilters.push(decodeUtf8Lossy(fields.bytes, from, fields.at))
    } else others.set(fields.string(), fields.string())
  }
  const matchUnfiltered = others.get('match-unfiltered') === 'true'
  return {
    matcher: hashes.length === 0 ? undefined : new BloomMatcher(hashes, matchUnfiltered),
    listedFilters,
    matchUnfiltered,
    name: others.get('name') ?? '',
    singleActive: others.get('single-active-consumer') === 'true',
    superStream: others.get('super-stream') ?? '',
  }
}
