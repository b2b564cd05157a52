import { BlockList } from 'node:net'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { AddressRange } from '../../shared/addresses.ts'
import { isInRanges, parseRange, sourceOf } from '../../shared/addresses.ts'

const isIn = (address: string, range: string): boolean =>
  isInRanges(address, [parseRange(range) as AddressRange])

test.each([
  ['ipv4', fc.ipV4(), 32],
  ['ipv6', fc.ipV6(), 128],
] as const)('ranges of %s hold what those of Node.js hold', async (family, addresses, bitsMax) => {
  const agrees = fc.property(addresses, addresses, fc.nat(bitsMax), (network, other, bits) => {
    const list = new BlockList()
    list.addSubnet(network, bits, family)
    for (const address of [network, other, network.replace(/\w+$/, '7')]) {
      expect(isIn(address, `${network}/${bits}`)).toBe(list.check(address, family))
    }
  })
  await fc.assert(agrees, { seed: 1 })
})

test('a range holds nothing of the other family, and nothing that is no address', () => {
  expect([isIn('::1', '0.0.0.0/0'), isIn('1.2.3.4', '::/0'), isIn('', '::/0')]).not.toContain(true)
})

test.each(['', '10.0.0', '10.0.0.256', '010.0.0.1', '10.0.0.0/33', '10.0.0.0/', '::1::', 'host'])(
  "'%s' is no range",
  (text) => {
    expect(parseRange(text)).toBeUndefined()
  },
)

test('a source is an IPv4 address or an IPv6 network', () => {
  expect(sourceOf('::ffff:10.1.2.3')).toBe('10.1.2.3')
  expect(['10.1.2.3', '2001:db8::5:1:2:3:4', 'fe80::1%eth0'].map(sourceOf)).toEqual([
    '10.1.2.3',
    '2001:db8:0:5::/64',
    'fe80:0:0:0::/64',
  ])
})
