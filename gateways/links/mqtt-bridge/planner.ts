// Which MQTT bridges are defined.

import { readBridge } from '../../../shared/links/mqtt-bridge.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { LinkPlanner } from '../runtime/links.ts'
import { MqttBridge } from './bridge.ts'

export function bridgePlanner({ settings }: LinkHost): LinkPlanner {
  return {
    *plans({ vhosts }) {
      for (const { name: vhost, parameters } of vhosts.values()) {
        for (const [name, definition] of parameters.get('mqtt-bridge') ?? []) {
          yield {
            kind: 'mqtt-bridge',
            vhost,
            title: `MQTT bridge '${name}' in vhost '${vhost}'`,
            identity: { name },
            definition,
            createTask: () =>
              new MqttBridge(settings.cluster_name, vhost, name, readBridge(definition), () =>
                vhosts.has(vhost),
              ),
          }
        }
      }
    },
  }
}
