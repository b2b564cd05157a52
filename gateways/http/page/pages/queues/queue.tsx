// One queue or stream: how it does, who consumes, what leads to it, what is in it.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Queue } from '../../api/types.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link } from '../../app/router.ts'
import { historyQuery } from '../../parts/history.ts'
import { MessageCharts } from '../../parts/message-charts.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { bytes, count, rate } from '../../parts/numbers.ts'
import { chosenRange } from '../../parts/range-choice.tsx'
import { Figure, PageHeader } from '../../parts/section.tsx'
import { MigrationNotice } from '../migration/notice.tsx'
import { StreamMessages } from '../streams/messages.tsx'
import { StreamFigures, StreamProgress } from '../streams/offsets.tsx'
import { QueueActs } from './acts.tsx'
import { AlterationNotices } from './alteration.tsx'
import { QueueBindings } from './bindings.tsx'
import { QueueConsumers } from './consumers.tsx'
import { QueueDeadLetters } from './dead-letters.tsx'
import { QueueDelayed } from './delayed.tsx'
import { oldestText, QueueGrowth } from './growth.tsx'
import { QueueHolders } from './holders.tsx'
import { QueueLatencies } from './latencies.tsx'
import { QueueMessages } from './messages.tsx'
import { QueuePublishers } from './publishers.tsx'
import { QueueSettings } from './settings.tsx'
import { QueueState } from './state.tsx'
import { QueueUnacked } from './unacked.tsx'

export function QueuePage({ names }: PageProps): VNode | null {
  const { name = '', vhost = '' } = names
  const range = chosenRange()
  const path = `queues/${pathOf(vhost, name)}`
  const { data: queue, error } = useLive<Queue>(
    `${path}?${historyQuery(range)}`,
    range.step > 1 ? 5 : 1,
  )
  if (error?.status === 404) {
    return (
      <EmptyState title={`There is no queue ${name} in the virtual host ${vhost}.`}>
        <a href={link('queues')}>All queues and streams</a>
      </EmptyState>
    )
  }
  if (queue === undefined) return <ErrorNotice error={error} />
  return (
    <>
      <PageHeader
        title={<Name text={name} />}
        beside={
          <>
            <QueueState queue={queue} />
            <span class="quiet">
              {queue.type} {queue.type === 'stream' ? '' : 'queue '}in <Name text={vhost} />
            </span>
          </>
        }
      >
        <QueueActs queue={queue} path={path} />
      </PageHeader>
      <MigrationNotice vhost={vhost} queue={name} />
      <ErrorNotice error={error} />
      <AlterationNotices queue={queue} path={path} />
      <QueueGrowth queue={queue} path={path} />
      <QueueFigures queue={queue} path={path} />
      <MessageCharts
        arrivals="Incoming"
        totals={queue}
        stats={queue.message_stats ?? {}}
        range={range}
      />
      <QueueContents key={path} queue={queue} path={path} />
      <QueuePublishers queue={queue} path={path} />
      <QueueConsumers queue={queue} />
      <QueueUnacked queue={queue} path={path} />
      <QueueLatencies queue={queue} />
      <QueueDeadLetters queue={queue} />
      <QueueBindings queue={queue} path={path} />
      <QueueHolders queue={queue} />
      <QueueSettings queue={queue} />
    </>
  )
}

interface Props {
  readonly queue: Queue
  readonly path: string
}

function QueueContents(props: Props): VNode {
  const { path, queue } = props
  const [isStream, mayRead] = [queue.type === 'stream', queue.permissions?.read === true]
  return (
    <>
      {isStream ? <StreamMessages {...props} /> : <QueueMessages {...props} />}
      {isStream && mayRead && <StreamProgress path={path} />}
      {mayRead && !queue.exclusive && <QueueDelayed {...props} />}
    </>
  )
}

function QueueFigures({ path, queue }: Props): VNode {
  const stats = queue.message_stats
  const isStream = queue.type === 'stream'
  const incoming = stats?.publish_details?.rate
  const outgoing = stats?.deliver_get_details?.rate
  return (
    <div class="figures">
      <Figure
        label="Ready"
        value={count(queue.messages_ready ?? 0)}
        note={isStream ? 'are kept' : oldestText(queue)}
      />
      {isStream && queue.permissions?.read ? (
        <StreamFigures path={path} />
      ) : (
        <Figure
          label="Unacked"
          value={count(queue.messages_unacknowledged ?? 0)}
          note="are with consumers"
        />
      )}
      {!isStream && <Figure label="Size" value={bytes(queue.message_bytes)} note="of all bodies" />}
      <Figure label="Incoming" value={rate(incoming)} note={trend(queue)} />
      <Figure
        label="Deliver / get"
        value={rate(outgoing)}
        note={`${rate(stats?.ack_details?.rate)} acked`}
      />
      <Figure label="Consumers" value={count(queue.consumers)} />
    </div>
  )
}

/** Where this leads to, if it goes on like that. */
function trend({ messages = 0, messages_details: details }: Queue): string {
  const change = details?.rate ?? 0
  if (Math.abs(change) < 0.5) return messages === 0 ? 'the queue is empty' : 'the length is steady'
  return change > 0 ? `grows by ${rate(change)}` : `shrinks by ${rate(-change)}`
}
