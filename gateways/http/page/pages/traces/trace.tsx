// One trace: the steps of each message that it has followed, with the time between them.

import type { VNode } from 'preact'
import { Fragment } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link } from '../../app/router.ts'
import { Arrow } from '../../parts/arrow.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { bytes, clock, count, counted, exactDuration, seconds } from '../../parts/numbers.ts'
import { PageHeader, Section } from '../../parts/section.tsx'
import { TraceState } from './trace-state.tsx'
import type { Trace, TracedMessage, TraceStep } from './types.ts'
import { filterText } from './types.ts'

type Found = Trace & { readonly items: readonly TracedMessage[] }

export function TracePage({ names }: PageProps): VNode | null {
  const { name = '', vhost = '' } = names
  const { data: trace, error } = useLive<Found>(`traces/${pathOf(vhost, name)}`, 1)
  if (error?.status === 404) {
    return (
      <EmptyState title={`There is no trace ${name} in the virtual host ${vhost}.`}>
        <a href={link('traces')}>Follow messages</a>
      </EmptyState>
    )
  }
  if (trace === undefined) return <ErrorNotice error={error} />
  const { items, messages } = trace
  const follows = filterText(trace)
  return (
    <>
      <PageHeader
        title={<Name text={name} />}
        beside={
          <>
            <TraceState trace={trace} />
            <span class="quiet">
              {follows !== name && (
                <>
                  follows <Name text={follows} />{' '}
                </>
              )}
              in <Name text={vhost} />
            </span>
          </>
        }
      />
      <ErrorNotice error={error} />
      <Section
        title="Messages"
        beside={items.length < messages ? count(items.length) : `the first ${count(messages)}`}
      >
        {items.length === 0 && (
          <EmptyState title="No such message has come yet.">
            <p>This page shows it as soon as it is published.</p>
          </EmptyState>
        )}
        <ol class="traced">
          {items.map((message, index) => (
            <li key={index}>
              <Message message={message} vhost={vhost} />
            </li>
          ))}
        </ol>
      </Section>
    </>
  )
}

interface MessageProps {
  readonly message: TracedMessage
  readonly vhost: string
}

function Message({ message, vhost }: MessageProps): VNode {
  const { exchange, message_id: id, payload_bytes: size, routing_key: key, steps } = message
  return (
    <>
      <p>
        <strong>{id === undefined ? 'Message without an ID' : <Name text={id} />}</strong>{' '}
        <span class="quiet">
          {bytes(size)} to {exchange === '' ? 'the default exchange' : <Name text={exchange} />},
          routing key <Name text={key} />
        </span>
      </p>
      <div class="steps">
        {steps.map((step, index) => (
          <Fragment key={index}>
            {index > 0 && <Arrow>{timeBetween(steps[index - 1], step)}</Arrow>}
            <Step step={step} vhost={vhost} />
          </Fragment>
        ))}
      </div>
    </>
  )
}

/** Times are told in whole milliseconds. */
function timeBetween(before: TraceStep | undefined, { timestamp }: TraceStep): string {
  const ms = timestamp - (before?.timestamp ?? timestamp)
  return ms < 1 ? '< 1 ms' : seconds(ms / 1000)
}

function Step({ step, vhost }: { readonly step: TraceStep; readonly vhost: string }): VNode {
  const { due_at: dueAt, event, exchange = '', queues, timestamp, user } = step
  const [queue] = queues
  return (
    <span class="stop">
      {event.replaceAll('_', ' ')}
      <small>
        {queues.length > 1 && counted(queues.length, 'queue')}
        {queues.length === 0 && dueAt === undefined && 'to no queue'}
        {dueAt !== undefined && (
          <>
            <a href={link('exchanges', vhost, exchange)}>
              <Name text={exchange} />
            </a>{' '}
            for {exactDuration(Math.round(dueAt - timestamp))}
          </>
        )}
        {queues.length === 1 && queue !== undefined && (
          <a href={link('queues', vhost, queue)}>
            <Name text={queue} />
          </a>
        )}
      </small>
      <small>
        {clock(timestamp)}
        {user !== undefined && (
          <>
            {' by '}
            <Name text={user} />
          </>
        )}
      </small>
    </span>
  )
}
