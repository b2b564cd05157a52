import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { SessionJournal } from '../../../../core/cluster/failover/session-journal.ts'
import type { Uplink } from '../../../../core/cluster/node/gateway-uplinks.ts'
import { GatewayUplinks } from '../../../../core/cluster/node/gateway-uplinks.ts'
import { heldBytesMax } from '../../../../core/cluster/node/relay.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import { firstLeader, withEntry } from './journal-rig.ts'

test('the leader is not read while the gateway reads nothing, and again when it does', async () => {
  const { record } = withEntry(Record.returned, [1, 312, 0], 'x'.repeat(1 << 20))
  let left = 64
  const write = (_chunk: Buffer, _encoding: string, done: () => void): void => done()
  const read = (): unknown => left-- > 0 && setImmediate(() => leader.push(record))
  const leader: Duplex = new Duplex({ read, write })
  const gateway = new Duplex({ read: () => {}, write })
  gateway.cork()
  const socket = Object.assign(leader, { destroySoon: () => void leader.destroy() })
  const uplink = {
    socket,
    shards: 1,
    succession: firstLeader,
    hasLease: () => true,
    isServing: () => true,
  } as Uplink
  const uplinks = new GatewayUplinks({
    name: 'gateway',
    socket: gateway as Socket,
    groups: [0],
    leaders: {
      connect: async () => uplink,
      position: () => ({ epoch: 1, number: 1 }),
      isAbsent: () => false,
    },
    createJournal: (shards) => new SessionJournal({ shards, groups: 1 }, () => {}),
  })
  onTestFinished(() => uplinks.close())
  await expect.poll(() => leader.isPaused() || left < 0).toBe(true)
  expect(gateway.writableLength).toBeLessThan(2 * heldBytesMax)
  gateway.uncork()
  await expect.poll(() => left).toBeLessThan(0)
})
