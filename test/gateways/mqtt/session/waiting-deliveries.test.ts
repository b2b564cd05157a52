import { expect, test } from 'vitest'
import { WaitingDeliveries } from '../../../../gateways/mqtt/session/waiting-deliveries.ts'
import type { GatewayPort } from '../../../../shared/bus/gateway-port.ts'

test('a new leader of one shard leaves the deliveries of the others waiting, in their order', () => {
  const pins = [0, 0]
  const count = (shard: number, change: number): void => {
    pins[shard] = (pins[shard] as number) + change
  }
  const link = (shard: number) => ({ pin: () => count(shard, 1), unpin: () => count(shard, -1) })
  const waiting = new WaitingDeliveries({ link } as unknown as GatewayPort)
  const add = (id: number): void => waiting.push(0, id % 2, new Int32Array(9), 0, id, 0)
  for (const id of [0, 1, 2, 3, 4]) add(id)
  waiting.shift()
  waiting.removeFrom([1])
  expect(pins).toEqual([2, 0])
  add(5)
  const left: number[] = []
  for (; waiting.count > 0; waiting.shift()) left.push(waiting.words[waiting.first() + 3] as number)
  expect(left).toEqual([2, 4, 5])
})
