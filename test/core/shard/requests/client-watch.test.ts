// A gateway that watches hears what clients of the others open and close.

import { expect, test } from 'vitest'
import type { ClientChange } from '../../../../shared/bus/client-change.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimConnection } from '../../../support/sim-session.ts'

test('each change is told once, whatever the number of shards, and only while somebody watches', () => {
  const node = new SimNode({ shards: 3 })
  const [watcher, gateway] = [node.startGateway(), node.startGateway()]
  const changes: ClientChange[] = []
  watcher.port.onClientsChanged = (some) => changes.push(...some)
  const connect = (name: string): SimConnection => {
    const connection = new SimConnection(gateway.port, `${name} 1`)
    node.settle()
    return connection
  }
  const before = connect('before')
  watcher.port.notifyAll({ op: 'watchClients', isWatching: true })
  node.settle()
  connect('meanwhile')
  before.close()
  // What the watcher itself opens is for its requests.
  new SimConnection(watcher.port, 'own 1')
  node.settle()
  watcher.port.notifyAll({ op: 'watchClients', isWatching: false })
  node.settle()
  connect('after')
  expect(changes.map(({ change, connection }) => [change, connection])).toEqual([
    ['connectionOpened', 'meanwhile'],
    ['connectionClosed', 'before'],
  ])
})
