import dns from 'node:dns/promises'
import { once } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import { expect, onTestFinished, test, vi } from 'vitest'
import { AddressFinder } from '../../../../core/cluster/node/address-finder.ts'
import { NodeLinks } from '../../../../core/cluster/node/node-links.ts'
import type { MemberList } from '../../../../core/cluster/rules/member-list.ts'
import { freePort } from '../../../support/free-port.ts'

const key = Buffer.alloc(32, 'key')

/** Node a looks for node b while no name server answers. `listener` is the node that really has b's port. */
async function search(listener = 'b@pod-b') {
  const b = { name: 'b@pod-b', host: 'pod-b', port: await freePort() }
  const other = new NodeLinks({ ...b, name: listener, host: '127.0.0.1' }, key)
  const server = await other.listen(async (_, socket) => void socket.resume())
  const lookup = vi.spyOn(dns, 'lookup').mockReturnValue(new Promise(() => {}))
  syncBuiltinESMExports()
  const links = new NodeLinks({ name: 'a@pod-a', host: 'pod-a', port: 1 }, key)
  const members = { nodes: [links.own, b] } as unknown as MemberList
  const stop = async (): Promise<void> => {
    other.drop(links.own.name)
    await once(server.close(), 'close')
  }
  onTestFinished(async () => {
    lookup.mockRestore()
    syncBuiltinESMExports()
    if (server.listening) await stop()
  })
  const finder = new AddressFinder(links, { members, timeoutMs: 600_000 })
  return { b, links, finder, lookup, stop }
}

test('a node is reached where it was heard, for all purposes, until it fails to answer pings there', async () => {
  const { b, links, finder, lookup, stop } = await search()
  const pings = finder.openPings(b)
  void finder.tryAddress(b.name, '127.0.0.1')
  expect((await pings).remoteAddress).toBe('127.0.0.1')
  await links.open(b, { purpose: 'bridge', group: 0, node: 'a' })
  expect(lookup).toHaveBeenCalledOnce()

  await stop()
  await expect(links.open(b, { purpose: 'bridge', group: 0, node: 'a' })).rejects.toThrow(
    'ECONNREFUSED',
  )
  expect(links.addresses.has(b.name)).toBe(true)
  await expect(finder.openPings(b)).rejects.toThrow('ECONNREFUSED')
  expect(links.addresses.has(b.name)).toBe(false)
})

test('an address at which another node answers is not used', async () => {
  const { b, links, finder } = await search('c@pod-c')
  await finder.tryAddress(b.name, '127.0.0.1')
  expect(links.addresses.size).toBe(0)
})

test('no other address is tried for a node that its name leads to', async () => {
  const { b, links, finder, lookup } = await search()
  lookup.mockResolvedValue([{ address: '127.0.0.1', family: 4 }] as never)
  const open = vi.spyOn(links, 'open')
  await Promise.all([finder.tryAddress(b.name, '127.0.0.2'), finder.openPings(b)])
  expect(open).toHaveBeenCalledOnce()
})
