// The route cache: exact by scope and bytes, valid for one version of the topology, never full.

import { describe, expect, test } from 'vitest'
import type { Destinations } from '../../../../core/shard/state/destinations.ts'
import { newDestinations } from '../../../../core/shard/state/destinations.ts'
import { cachedTargetsMax, RouteCache } from '../../../../core/shard/state/route-cache.ts'

const version = 7

/** A cache that is asked by text; the text lies in the middle of other bytes. */
class TextCache {
  private readonly cache = new RouteCache<Destinations>()

  find(scope: number, text: string, at = version): Destinations | undefined {
    const bytes = Buffer.from(`??${text}??`)
    return this.cache.find(at, scope, bytes, 2, bytes.length - 4)
  }

  /** As the publisher does: looks first, then adds. */
  learn(scope: number, text: string, at = version): Destinations {
    const found = this.find(scope, text, at)
    if (found !== undefined) return found
    const route = newDestinations()
    const bytes = Buffer.from(`?${text}`)
    this.cache.add(scope, bytes, 1, bytes.length - 1, route)
    return route
  }
}

describe('the route cache', () => {
  test('gives a route back for the same scope and bytes only', () => {
    const cache = new TextCache()
    const route = cache.learn(1, 'key')
    expect(cache.find(1, 'key')).toBe(route)
    for (const other of ['ke', 'key ', 'kex', ''])
      expect(cache.find(1, other), other).toBeUndefined()
    expect(cache.find(2, 'key')).toBeUndefined()
    expect(cache.learn(2, 'key')).not.toBe(route)
    const empty = cache.learn(1, '')
    expect([cache.find(1, 'key'), cache.find(1, '')]).toEqual([route, empty])
  })

  test('keeps a copy of the key, since slabs are written again', () => {
    const cache = new RouteCache<Destinations>()
    const bytes = Buffer.from('key')
    cache.find(version, 1, bytes, 0, 3)
    const route = newDestinations()
    cache.add(1, bytes, 0, 3, route)
    bytes.write('yek')
    expect(cache.find(version, 1, bytes, 0, 3)).toBeUndefined()
    expect(cache.find(version, 1, Buffer.from('key'), 0, 3)).toBe(route)
  })

  test('forgets all when the topology changes, in either direction', () => {
    const cache = new TextCache()
    const old = cache.learn(1, 'key')
    expect(cache.find(1, 'key', version + 1)).toBeUndefined()
    expect(cache.find(1, 'key')).toBeUndefined()
    const fresh = cache.learn(1, 'key')
    expect(fresh).not.toBe(old)
    expect(cache.find(1, 'key')).toBe(fresh)
  })

  test('takes any number of keys: a full one starts anew and stays right', () => {
    const cache = new TextCache()
    const routes = new Map<string, Destinations>()
    const count = 40_000
    for (let i = 0; i < count; i++) routes.set(`key ${i}`, cache.learn(i % 3, `key ${i}`))
    let kept = 0
    let wrong = 0
    for (let i = 0; i < count; i++) {
      const found = cache.find(i % 3, `key ${i}`)
      if (found === undefined) continue
      kept++
      if (found !== routes.get(`key ${i}`)) wrong++
    }
    expect(wrong).toBe(0)
    // It holds 32768 at most, so it was emptied once; what came after that is there.
    expect(kept).toBe(count - 32_768)
  })
})

test('of thousands of keys with the same hash, only a few are remembered', () => {
  const cache = new RouteCache<number>()
  const keys = Array.from({ length: 4096 }, (_, number) => {
    const key = Buffer.alloc(8 * 12, 'a')
    // A product keeps a difference in the highest bit where it is, so the next four bytes can undo it.
    for (let i = 0; i < 12; i++) if ((number >> i) & 1) key.write('616161e1616160e1', 8 * i, 'hex')
    return key
  })
  const find = (key: Buffer) => cache.find(version, 1, key, 0, key.length)
  for (const [i, key] of keys.entries())
    if (find(key) === undefined) cache.add(1, key, 0, key.length, i)
  expect(keys.flatMap((key) => find(key) ?? [])).toEqual([...new Array(64).keys()])
})

test('the cache is emptied when its routes have too many queues', () => {
  const cache = new RouteCache<number>()
  const keys = Buffer.from('abc')
  const find = (at: number) => cache.find(version, 1, keys, at, 1)
  for (const at of [0, 1, 2])
    if (find(at) === undefined) cache.add(1, keys, at, 1, at, cachedTargetsMax)
  expect([0, 1, 2].map(find)).toEqual([undefined, undefined, 2])
})

test.each([2 ** 31 - 1, 2 ** 31, 2 ** 32, 2 ** 45 + 1])(
  'routes are cached after %i logins',
  (scope) => {
    const cache = new RouteCache<string>()
    const key = Buffer.from('a')
    cache.find(version, scope, key, 0, 1)
    cache.add(scope, key, 0, 1, 'permitted')
    expect(cache.find(version, scope, key, 0, 1)).toBe('permitted')
  },
)

test('a scope beyond 32 bits is not taken for another one', () => {
  const cache = new RouteCache<string>()
  const key = Buffer.from('a')
  cache.find(version, 1, key, 0, 1)
  cache.add(2 ** 32 + 1, key, 0, 1, 'permitted')
  expect(cache.find(version, 1, key, 0, 1)).toBeUndefined()
})
