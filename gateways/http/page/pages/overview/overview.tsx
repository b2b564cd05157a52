// How the node does now, with the numbers of the chosen virtual host or of all.

import type { VNode } from 'preact'
import { useLive } from '../../api/live.ts'
import type { Overview } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import { chosenVhost } from '../../app/vhosts.ts'
import { historyQuery } from '../../parts/history.ts'
import { MessageCharts } from '../../parts/message-charts.tsx'
import { Name } from '../../parts/name.tsx'
import { ErrorNotice } from '../../parts/notice.tsx'
import { count, rate } from '../../parts/numbers.ts'
import { chosenRange } from '../../parts/range-choice.tsx'
import { Figure, PageHeader } from '../../parts/section.tsx'
import { ClusterSection } from './cluster.tsx'
import { LongestQueues } from './longest.tsx'
import { NodeSection } from './node.tsx'
import { Problems } from './problems.tsx'

export function OverviewPage(): VNode | null {
  const range = chosenRange()
  const vhost = chosenVhost.value
  const path = `overview?${historyQuery(range)}${vhost && `&vhost=${encodeURIComponent(vhost)}`}`
  const { data, error } = useLive<Overview>(path, range.step > 1 ? 5 : 1)
  if (data === undefined) return <ErrorNotice error={error} />
  const { message_stats: stats = {}, object_totals: objects, queue_totals: totals } = data
  return (
    <>
      <PageHeader title="Overview" beside={vhost !== '' && <Name text={`in ${vhost}`} />} />
      <ErrorNotice error={error} />
      <Problems />
      <div class="figures">
        <Figure
          label="Ready"
          value={count(totals.messages_ready ?? 0)}
          note="wait for a consumer"
        />
        <Figure
          label="Unacked"
          value={count(totals.messages_unacknowledged ?? 0)}
          note="are with consumers"
        />
        <Figure label="Publish" value={rate(stats.publish_details?.rate)} />
        <Figure label="Deliver / get" value={rate(stats.deliver_get_details?.rate)} />
        <Figure label="Queues" value={count(objects.queues)} href={link('queues')} />
        <Figure label="Consumers" value={count(objects.consumers)} />
      </div>
      <MessageCharts arrivals="Publish" totals={totals} stats={stats} range={range} />
      <div class="halves">
        <LongestQueues />
        <NodeSection overview={data} />
      </div>
      <ClusterSection />
    </>
  )
}
