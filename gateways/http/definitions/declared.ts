// What is declared, as definitions files have it.

import type { Config } from '../../../shared/config/schema.ts'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Api } from '../api.ts'
import { definitionsOfNode, definitionsOfVhost } from './topology-definitions.ts'

/** All definitions of the node, or those of `vhost`. */
export function declaredOn(
  { host, topology }: Api,
  vhost: VhostRecord | undefined,
): Gradual<Definitions> {
  const { default_queue_type: defaultType } = host.settings as Config
  return vhost === undefined
    ? definitionsOfNode(topology, defaultType)
    : definitionsOfVhost(vhost, defaultType)
}
