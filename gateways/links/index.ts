// The kinds of links, as a gateway starts them.

import type { LinkHost } from '../host/link-host.ts'
import { FederationPlanner } from './federation/planner.ts'
import { migrationPlanner } from './migration/planner.ts'
import { bridgePlanner } from './mqtt-bridge/planner.ts'
import { Links, singleNode } from './runtime/links.ts'
import { shovelPlanner } from './shovel/planner.ts'

export function startLinks(host: LinkHost): Links {
  return new Links(
    host,
    [shovelPlanner(host), new FederationPlanner(host), bridgePlanner(host), migrationPlanner(host)],
    singleNode,
  )
}
