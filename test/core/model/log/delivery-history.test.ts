// The sparse table of what a queue remembers of single messages, against a Map.

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  acquiredOf,
  DeliveryHistory,
  dying,
  failedOf,
  historyCountMax,
  reasonOf,
  returnedOnce,
} from '../../../../core/model/log/delivery-history.ts'

describe('the delivery history', () => {
  test('hold what a Map would hold', async () => {
    const position = fc.oneof(fc.nat(40), fc.maxSafeNat())
    const step = fc.record({
      position,
      word: fc.integer({ min: 1, max: 0x7fffffff }),
      set: fc.boolean(),
    })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
        const history = new DeliveryHistory()
        const model = new Map<number, number>()
        for (const { position: at, word, set } of steps) {
          if (set) {
            history.set(at, word)
            model.set(at, word)
          } else expect(history.delete(at)).toBe(model.delete(at))
          expect(history.count).toBe(model.size)
        }
        for (const { position: at } of steps) expect(history.get(at)).toBe(model.get(at) ?? 0)
        const found = new Map<number, number>()
        history.each((at, word) => found.set(at, word))
        expect(found).toEqual(model)
      }),
    )
  })

  test('count failed and returned deliveries apart, up to their largest value', () => {
    let word = returnedOnce(returnedOnce(0, true), false)
    expect([failedOf(word), acquiredOf(word), reasonOf(word)]).toEqual([1, 2, undefined])
    word = dying(word, 'delivery_limit')
    expect([failedOf(word), acquiredOf(word), reasonOf(word)]).toEqual([1, 2, 'delivery_limit'])
    for (let i = 0; i < historyCountMax + 10; i++) word = returnedOnce(word, true)
    expect([failedOf(word), acquiredOf(word), reasonOf(word)]).toEqual([
      historyCountMax,
      historyCountMax,
      'delivery_limit',
    ])
  })
})
