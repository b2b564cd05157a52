// The entry of the gateway thread that runs shovels, federation and MQTT bridges. A node without links does not have it.

import { runGatewayThread } from './gateway-thread.ts'
import { createLinkHost } from './host/link-host.ts'
import { startLinks } from './links/index.ts'
import { mqtt } from './mqtt/index.ts'
import { openMqttState } from './mqtt/operator/state.ts'

runGatewayThread(() => ({
  links: (gateway) => startLinks(createLinkHost(gateway, mqtt, openMqttState)),
}))
