// Which shovels are defined: the static ones of the configuration, and the dynamic ones of each vhost.

import { readShovel } from '../../../shared/links/shovel.ts'
import { staticShovelValue } from '../../../shared/links/static-shovels.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { LinkHost } from '../../host/link-host.ts'
import type { LinkPlan } from '../runtime/link.ts'
import type { LinkPlanner } from '../runtime/links.ts'
import { Shovel } from './shovel.ts'

export function shovelPlanner(host: LinkHost): LinkPlanner {
  // A link that has finished runs again when its definition is another object.
  const configured = host.settings['shovel.static'].map(
    (shovel) => [shovel.id, staticShovelValue(shovel)] as const,
  )
  return {
    *plans({ vhosts }) {
      const planOf = (
        vhost: VhostRecord | undefined,
        name: string,
        definition: unknown,
      ): LinkPlan => ({
        kind: 'shovel',
        vhost: vhost?.name,
        title:
          vhost === undefined
            ? `static shovel '${name}'`
            : `shovel '${name}' in vhost '${vhost.name}'`,
        identity: { name },
        definition,
        createTask: () => new Shovel(host, vhost, name, readShovel(definition), vhosts),
      })
      for (const [name, value] of configured) yield planOf(undefined, name, value)
      for (const vhost of vhosts.values()) {
        for (const [name, value] of vhost.parameters.get('shovel') ?? [])
          yield planOf(vhost, name, value)
      }
    },
  }
}
