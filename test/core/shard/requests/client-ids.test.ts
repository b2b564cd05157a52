// One connection of a vhost at a time goes by a name.

import { expect, test } from 'vitest'
import type { SimGateway } from '../../../support/sim-node.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimConnection } from '../../../support/sim-session.ts'

function connect(node: SimNode, gateway: SimGateway): SimConnection {
  const connection = new SimConnection(gateway.port, `connection ${Math.random()}`)
  node.settle()
  return connection
}

/** The result tells the answer, or undefined while there is none. */
function take(node: SimNode, connection: SimConnection, name: string, resumed = false) {
  let isTaken: boolean | undefined
  const op = { op: 'takeClientId', connection: connection.slot, name, resumed } as const
  connection.request(0, op, (answer) => {
    isTaken = answer.error === undefined && answer.taken
  })
  node.settle()
  return () => isTaken
}

function lose(node: SimNode, { links }: SimGateway): void {
  node.shard(0).loseGateway(links[0]?.id ?? 0)
  node.turn(0)
  node.settle()
}

test('a name goes to the next in line when its holder has closed, which it is asked to do', () => {
  const node = new SimNode({ shards: 2 })
  const one = node.startGateway()
  const two = node.startGateway()
  const holder = connect(node, one)
  const wanted: number[] = []
  const sink = one.port.connections.get(holder.slot)
  if (sink !== undefined) sink.onClientIdWanted = (): number => wanted.push(holder.slot)
  const other = connect(node, two)
  expect(take(node, holder, 'device')()).toBe(true)
  expect(take(node, connect(node, two), 'other device')()).toBe(true)
  expect(wanted).toEqual([])
  const held = take(node, other, 'device')
  expect([held(), wanted]).toEqual([undefined, [holder.slot]])
  holder.close()
  node.settle()
  expect(held()).toBe(true)
})

test('who waits and is overtaken gives up its place, and is answered', () => {
  const node = new SimNode({ shards: 1 })
  const gateway = node.startGateway()
  const [first, second, third] = [0, 1, 2].map(() => connect(node, gateway))
  if (first === undefined || second === undefined || third === undefined) throw new Error()
  take(node, first, 'd')
  const secondTaken = take(node, second, 'd')
  const sink = gateway.port.connections.get(second.slot)
  if (sink !== undefined) sink.onClientIdWanted = () => second.close()
  const thirdTaken = take(node, third, 'd')
  first.close()
  node.settle()
  expect([secondTaken(), thirdTaken()]).toEqual([false, true])
})

test('a gateway that dies gives up all its names', () => {
  const node = new SimNode({ shards: 1 })
  const one = node.startGateway()
  const two = node.startGateway()
  take(node, connect(node, one), 'd')
  const held = take(node, connect(node, two), 'd')
  expect(held()).toBeUndefined()
  lose(node, one)
  expect(held()).toBe(true)
})

test.each([
  ['has missed a takeover', 0],
  ['has lost its link', 1],
  ['has lost its link, and the next one too', 2],
])('a gateway that %s gets back only the names that nobody has had since', (_, lostLinks) => {
  const node = new SimNode({ shards: 1 })
  const start = (name: string): SimGateway => {
    const gateway = node.startGateway(name)
    gateway.port.notify(0, { op: 'restored', isNew: true })
    return gateway
  }
  const names = ['moved', 'stayed']
  if (lostLinks > 0) {
    const first = start('absent')
    for (const name of names) take(node, connect(node, first), name)
    lose(node, first)
  }
  const elsewhere = connect(node, start('present'))
  expect(take(node, elsewhere, 'moved')()).toBe(true)
  elsewhere.close()
  if (lostLinks > 1) lose(node, node.startGateway('absent'))
  const back = node.startGateway('absent')
  expect(names.map((name) => take(node, connect(node, back), name, true)())).toEqual([false, true])
})
