import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { connect, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readFrame, writeFrame } from '../../../../core/cluster/node/frames.ts'
import { LinkWatch } from '../../../../core/cluster/node/link-watch.ts'
import { NameHolders } from '../../../../core/cluster/node/name-holders.ts'
import type { PingParts } from '../../../../core/cluster/node/pings.ts'
import { Pings } from '../../../../core/cluster/node/pings.ts'
import { Membership } from '../../../../core/cluster/rules/membership.ts'

test('a status that was overtaken does not count, but that of a new process does', async () => {
  const membership = new Membership('a', ['a', 'b'], 1500)
  const parts = {
    memberships: [membership],
    links: { addresses: new Map(), watch: new LinkWatch(10_000), holders: new NameHolders() },
    plan: { members: { nodes: [] } },
    status: () => ({}),
    isFollower: () => true,
    otherGroups() {},
    onStatus() {},
    onNews() {},
  }
  const pings = new Pings(parts as unknown as PingParts)
  const server = createServer((socket) => pings.answer(socket).catch(() => socket.destroy()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
  onTestFinished(() => void socket.end(() => server.close()))
  const epochAfter = async (epoch: number, order: object) => {
    await writeFrame(socket, {
      status: { name: 'b', epoch, ...(epoch === 65 && { process: { pid: 7 } }) },
      order,
      otherGroups: [],
      addresses: {},
      sentBytes: {},
    })
    await readFrame(socket)
    return membership.alive(0)[0]?.epoch
  }
  expect(await epochAfter(65, { process: 'first', number: 8 })).toBe(65)
  expect(await epochAfter(0, { process: 'first', number: 7 })).toBe(65)
  expect(await epochAfter(0, { process: 'second', number: 0 })).toBe(0)
  // A large part that is left out is still the same.
  expect(membership.alive(0)[0]?.process).toEqual({ pid: 7 })
})

test('each reason why a node is down is logged once, also if they take turns', async () => {
  const reasons = ['it does not answer', 'EHOSTUNREACH', 'it does not answer', 'ECONNREFUSED']
  const members = { nodes: [{ name: 'b' }] }
  const [warn, forget] = [vi.fn(), vi.fn()]
  const open = async () => {
    if (reasons.length === 1) members.nodes = []
    throw new Error(reasons.shift())
  }
  const parts = {
    memberships: [],
    links: { addresses: new Map(), open, drop() {} },
    plan: { members, own: { name: 'a' } },
    clock: { forget },
    log: { warn },
    onNews() {},
  }
  new Pings(parts as unknown as PingParts).start()
  await expect.poll(() => forget).toHaveBeenCalled()
  expect(warn.mock.calls.flat()).toEqual(
    ['it does not answer', 'EHOSTUNREACH', 'ECONNREFUSED'].map((why) => `node b is down: ${why}`),
  )
})

test('the first ping is larger than a jumbo frame, and the log names the MTU if it gets no answer', async () => {
  const members = { nodes: [{ name: 'b' }] }
  let received = 0
  const server = createServer((socket) =>
    socket.on('data', ({ length }) => {
      received += length
      members.nodes = []
    }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const open = async () =>
    connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {})
  const [warn, holders, watch] = [vi.fn(), new NameHolders(), new LinkWatch(10_000)]
  const parts = {
    memberships: [],
    links: { addresses: new Map(), holders, watch, open, drop() {} },
    plan: { members, own: { name: 'a' }, timeoutMs: 0 },
    clock: { forget() {} },
    log: { warn },
    status: () => ({}),
    isFollower: () => true,
    otherGroups() {},
    onNews() {},
  }
  new Pings(parts as unknown as PingParts).start()
  await expect.poll(() => warn.mock.lastCall?.[0]).toMatch(/^node b is down: .* check the MTU$/)
  await expect.poll(() => received).toBeGreaterThan(9000)
})
