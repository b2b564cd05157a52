// The registry hears of a revoked permission before any gateway, so it has the last word on retained messages.

import { expect, test } from 'vitest'
import type { OpOf } from '../../../../shared/bus/control.ts'
import { MqttRig } from '../../../gateways/mqtt/session/session-rig.ts'
import { SimNode } from '../../../support/sim-node.ts'

test.each([
  ['.*', 1],
  ['^$', 0],
])(
  'with the write permission %s, a write that is under way stores %i retained messages',
  (write, count) => {
    const rig = new MqttRig().login()
    rig.send({ cmd: 'publish', topic: 't', payload: 'p', qos: 0, dup: false, retain: true })
    const node = new SimNode({ shards: 1 })
    node.admin({ op: 'setPermissions', user: 'guest', vhost: '/', configure: '', read: '', write })
    const { port } = node.startGateway()
    const found: unknown[] = []
    for (const op of rig.askedOf('keyValueWrite'))
      port.request(0, op as unknown as OpOf<'keyValueWrite'>, { onReply: () => {} })
    const all = { prefix: Buffer.alloc(0), filter: null, after: null, bytesMax: 1000 }
    port.request<'keyValueScan'>(
      0,
      { op: 'keyValueScan', table: 'mqtt.retained', ...all },
      {
        onReply: (reply) => found.push(...(reply.error === undefined ? reply.rows : [])),
      },
    )
    node.settle()
    expect(found).toHaveLength(count)
  },
)
