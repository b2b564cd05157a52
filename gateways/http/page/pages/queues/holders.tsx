// The nodes of a cluster that have a replica of a queue. A single node has no such section.

import type { VNode } from 'preact'
import type { Queue } from '../../api/types.ts'
import { Badge } from '../../parts/badge.tsx'
import { Facts, Section } from '../../parts/section.tsx'

export function QueueHolders({ queue }: { readonly queue: Queue }): VNode | null {
  if (queue.holders === undefined) return null
  return (
    <Section title="Replicas" beside={`those of shard group ${queue.shard_group}`}>
      <Facts
        facts={queue.holders.map(({ name, role, in_sync: isInSync }) => [
          name,
          <Badge key="role" tone={role === 'down' ? 'bad' : isInSync ? 'good' : 'warning'}>
            {role === 'down' || isInSync ? role : `${role}, not in sync`}
          </Badge>,
        ])}
      />
    </Section>
  )
}
