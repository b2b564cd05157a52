// How many links are in each state, with RabbitMQ's names after `rabbitmq_`.

import type { LinkStatus } from '../../../shared/links/status.ts'
import { stateName } from '../link-status.ts'
import type { MetricHead } from './exposition.ts'

export interface LinkMetric extends MetricHead {
  readonly counts: (link: LinkStatus) => boolean
}

export const linkMetrics: readonly LinkMetric[] = [
  {
    name: 'shovel_dynamic',
    type: 'gauge',
    help: 'Dynamic shovels',
    counts: ({ kind, vhost }) => kind === 'shovel' && vhost !== undefined,
  },
  {
    name: 'shovel_static',
    type: 'gauge',
    help: 'Static shovels',
    counts: ({ kind, vhost }) => kind === 'shovel' && vhost === undefined,
  },
  {
    name: 'federation_links',
    type: 'gauge',
    help: 'Federation links',
    counts: ({ kind }) => kind === 'federation',
  },
]

/** By the value of the label `status`. */
export function countByState(links: readonly LinkStatus[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const name of links.map(stateName)) counts.set(name, (counts.get(name) ?? 0) + 1)
  return counts
}
