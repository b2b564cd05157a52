import type { Socket } from 'node:net'
import { expect, test } from 'vitest'
import type { SentBytes } from '../../../../core/cluster/node/link-watch.ts'
import { LinkWatch } from '../../../../core/cluster/node/link-watch.ts'

interface Scene {
  readonly sent: SentBytes
  readonly node?: string
  readonly state?: Partial<Socket>
  readonly bytesPerPing?: number
  readonly pingMs?: number
}

/** A link to node b has read 100 bytes. Returns the time of the ping at which it is closed, if that is within a minute. */
function closedAt({ sent, node = 'b', state, bytesPerPing = 0, pingMs = 200 }: Scene) {
  const watch = new LinkWatch(10_000)
  let now = 0
  let closed: number | undefined
  const socket = {
    bytesRead: 100,
    readableLength: 0,
    ...state,
    once() {},
    destroy: () => (closed ??= now),
  }
  watch.add('link', 'b', socket as never)
  for (; now < 60_000; now += pingMs) {
    socket.bytesRead += bytesPerPing
    expect(watch.closeDead(node, sent, now)).toBe(closed !== undefined)
  }
  return closed
}

test('a link is closed if what the other node has sent does not arrive', () => {
  expect(closedAt({ sent: { link: 101 } })).toBe(10_200)
})

test('it is closed sooner if the other node has closed its end', () => {
  expect(closedAt({ sent: {} })).toBe(3200)
})

test.each<[string, Scene]>([
  ['is idle', { sent: { link: 100 } }],
  ['is slow', { sent: { link: 1e9 }, bytesPerPing: 1 }],
  ['is held back by its reader', { sent: { link: 1e9 }, state: { readableLength: 1 } }],
  ['still has last bytes for its reader', { sent: {}, state: { readableLength: 1 } }],
  ['has been ended in order by the other node', { sent: {}, state: { readableEnded: true } }],
  ['leads to another node than the one that pings', { sent: {}, node: 'c' }],
  ['was not read since this process was frozen', { sent: { link: 101 }, pingMs: 20_000 }],
])('a link stays open if it %s', (_, scene) => {
  expect(closedAt(scene)).toBeUndefined()
})
