// The name under which other brokers keep queues, places in streams and MQTT sessions for the links of this one.

import { hostname } from 'node:os'
import type { LinkHost } from '../../host/link-host.ts'
import { StoredRow } from './stored-row.ts'

const names = new WeakMap<LinkHost, Promise<string>>()

/**
 * It is `cluster_name`. The default of that changes with each new container, which would leave behind all that waits
 * under the old name. So the default that links have used first is stored, and stays.
 */
export function lastingName(host: LinkHost): Promise<string> {
  return names.getOrInsertComputed(host, async () => {
    const name = host.settings.cluster_name
    if (name !== `warren@${hostname()}`) return name
    const row = new StoredRow<{ name: string }>(host, 'links', 'name')
    const stored = await row.read()
    if (stored === undefined) await row.write({ name })
    return stored?.name ?? name
  })
}
