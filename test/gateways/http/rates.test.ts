import { expect, it } from 'vitest'
import { Rates } from '../../../gateways/http/clients/rates.ts'

it('rates are those between two readings that are some seconds apart', () => {
  const rates = new Rates(0)
  expect(rates.of('a', { bytes: 1000 }, 0)).toEqual({ bytes: 0 })
  expect(rates.of('a', { bytes: 9000 }, 900)).toEqual({ bytes: 0 })
  expect(rates.of('a', { bytes: 11_000 }, 10_000)).toEqual({ bytes: 1000 })
  expect(rates.of('b', { bytes: 500 }, 10_000)).toEqual({ bytes: 0 })
  expect(rates.of('b', { bytes: 700 }, 11_000)).toEqual({ bytes: 200 })
  expect(rates.of('a', { bytes: 99_000 }, 11_000)).toEqual({ bytes: 1000 })
  expect(rates.of('a', { bytes: 11_000 }, 20_000)).toEqual({ bytes: 0 })
})

it('a counter that nobody reads is forgotten, and one that begins anew has no rate', () => {
  const rates = new Rates(0)
  rates.of('a', { bytes: 1000 }, 0)
  rates.of('b', { bytes: 1000 }, 70_000)
  rates.of('b', { bytes: 1000 }, 140_000)
  expect(rates.of('a', { bytes: 5000 }, 141_000)).toEqual({ bytes: 0 })
  expect(rates.of('a', { bytes: 10 }, 151_000)).toEqual({ bytes: 0 })
})
