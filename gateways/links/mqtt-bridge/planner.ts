// Which MQTT bridges are defined.

import { readBridge } from '../../../shared/links/mqtt-bridge.ts'
import { sessionName } from '../../../shared/message/mqtt-session-name.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { bridgeQueue } from '../../../shared/topology/topology.ts'
import type { LinkHost } from '../../host/link-host.ts'
import { bridgeClientPrefix, sessionQueue } from '../../mqtt/mapping/topic.ts'
import { Attempt } from '../runtime/attempt.ts'
import type { LinkPlanner } from '../runtime/links.ts'
import { connectLocal, MqttBridge } from './bridge.ts'

export function bridgePlanner(host: LinkHost): LinkPlanner {
  let isFirst = true
  return {
    *plans({ vhosts }) {
      if (isFirst) for (const vhost of vhosts.values()) endAbandonedSessions(host, vhost)
      isFirst = false
      for (const { name: vhost, parameters } of vhosts.values()) {
        for (const [name, definition] of parameters.get('mqtt-bridge') ?? []) {
          yield {
            kind: 'mqtt-bridge',
            vhost,
            title: `MQTT bridge '${name}' in vhost '${vhost}'`,
            identity: { name },
            definition,
            createTask: () =>
              new MqttBridge(vhost, name, readBridge(definition), () => vhosts.has(vhost)),
          }
        }
      }
    },
  }
}

/** A node may have stopped after a bridge was deleted, and before its local session was ended. */
function endAbandonedSessions(
  host: LinkHost,
  { name: vhost, parameters, queues }: VhostRecord,
): void {
  const defined = [...(parameters.get('mqtt-bridge')?.keys() ?? [])]
  const inUse = new Set(defined.map((name) => sessionQueue(sessionName(bridgeClientPrefix + name))))
  for (const queue of queues.keys()) {
    const name = bridgeQueue.exec(queue)?.[1]
    if (name === undefined || inUse.has(queue)) continue
    void Attempt.once(
      host,
      `deleted MQTT bridge '${name}' in vhost '${vhost}'`,
      async (attempt) => {
        await connectLocal(attempt, { name, vhost }, 1, true)
      },
    )
  }
}
