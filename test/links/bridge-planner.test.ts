// What becomes of the sessions of MQTT bridges that were deleted just before a node stopped.

import { expect, test } from 'vitest'
import type { LinkHost } from '../../gateways/host/link-host.ts'
import { bridgePlanner } from '../../gateways/links/mqtt-bridge/planner.ts'
import { bridgeClientPrefix, sessionQueue } from '../../gateways/mqtt/mapping/topic.ts'
import { sessionName } from '../../shared/message/mqtt-session-name.ts'
import { noBindingTables } from '../../shared/topology/no-binding-tables.ts'
import { Topology } from '../../shared/topology/topology.ts'
import type { TopologyChange } from '../../shared/topology/topology-change.ts'

test('a start ends the sessions that have no bridge, and no others', () => {
  const topology = new Topology(noBindingTables)
  const apply = (change: object): unknown =>
    topology.apply({ vhost: 1, ...change } as TopologyChange)
  apply({ change: 'vhostAdded', id: 1, name: '/' })
  const kept = ['kept', 'long'.repeat(60)]
  for (const bridge of ['gone', ...kept]) {
    const name = sessionQueue(sessionName(bridgeClientPrefix + bridge))
    apply({
      change: 'queueDeclared',
      id: topology.lastId + 1,
      name,
      type: 'classic',
      arguments: [],
    })
  }
  expect(topology.hadLinks).toBe(true)
  for (const name of kept)
    apply({ change: 'parameterSet', component: 'mqtt-bridge', name, value: {} })
  const titles: string[] = []
  const host: Partial<LinkHost> = { connectMqtt: (title) => void titles.push(title) }
  expect([...bridgePlanner(host as LinkHost).plans(topology)]).toHaveLength(2)
  expect(titles).toEqual(["deleted MQTT bridge 'gone' in vhost '/'"])
})
