// The machine that the node runs on: what is used, and what is left before clients are blocked.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { useLive } from '../../api/live.ts'
import type { NodeStatus, Overview } from '../../api/types.ts'
import { Meter } from '../../parts/meter.tsx'
import { bytes, count, duration, seconds } from '../../parts/numbers.ts'
import { Facts, Section } from '../../parts/section.tsx'

interface Standby {
  readonly connected: boolean
  readonly lag_seconds: number | null
}

export function NodeSection({ overview }: { readonly overview: Overview }): VNode {
  // Others may not see it.
  const { data } = useLive<readonly (NodeStatus & { readonly standby?: Standby })[]>(
    may('monitoring') ? 'nodes' : undefined,
  )
  const [node] = data ?? []
  const listeners = overview.listeners
    ?.filter((each) => each.node === (node?.name ?? overview.node))
    .map(({ port, protocol }) => `${protocol} ${port}`)
  return (
    <Section title="Node">
      {node !== undefined && (
        <div class="meters">
          <Meter
            label="Memory"
            value={node.mem_used}
            max={node.mem_limit}
            text={`${bytes(node.mem_used)} of ${bytes(node.mem_limit)}`}
            isBad={node.mem_alarm}
          />
          <Meter
            label="Open files"
            value={node.fd_used}
            max={node.fd_total}
            text={`${count(node.fd_used)} of ${count(node.fd_total)}`}
          />
        </div>
      )}
      <Facts
        facts={[
          [
            'Free disk',
            node &&
              `${bytes(node.disk_free)}; below ${bytes(node.disk_free_limit)}, publishers are blocked`,
          ],
          ['Name', node?.cluster_role && node.name],
          ['Standby', node?.standby && standbyText(node.standby)],
          ['Runs for', node && duration(node.uptime)],
          [
            'Version',
            `${overview.product_version}, with the API of RabbitMQ ${overview.rabbitmq_version}`,
          ],
          ['Listens to', listeners && [...new Set(listeners)].join(', ')],
        ]}
      />
    </Section>
  )
}

function standbyText({ connected, lag_seconds: lag }: Standby): string {
  const state = connected ? 'connected' : 'not connected'
  return `${state}, ${lag === null ? 'no complete copy is known' : `${seconds(lag)} behind`}`
}
