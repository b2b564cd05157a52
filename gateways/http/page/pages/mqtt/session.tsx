// One session of MQTT: its client, subscriptions, waiting messages and will.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link } from '../../app/router.ts'
import { CheckField } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { count, counted, duration, exactDuration } from '../../parts/numbers.ts'
import { Payload } from '../../parts/payload.tsx'
import { Facts, Figure, PageHeader, Section } from '../../parts/section.tsx'
import { Subscriptions } from '../connections/subscriptions.tsx'
import { DeleteButton } from './delete-button.tsx'
import { expiryText, SessionState } from './session-state.tsx'
import type { Body, Deletable, MqttSession, Will } from './types.ts'

type Session = MqttSession & Deletable

export function MqttSessionPage({ names }: PageProps): VNode | null {
  const { name = '', vhost = '' } = names
  const path = `mqtt/sessions/${pathOf(vhost, name)}`
  const { data: session, error } = useLive<Session>(path)
  if (error?.status === 404) {
    return (
      <EmptyState title={`The client ${name} has no session.`}>
        <a href={link('mqtt-sessions')}>All sessions</a>
      </EmptyState>
    )
  }
  if (session === undefined) return <ErrorNotice error={error} />
  const { connection, more_subscriptions: hasHidden, online, subscriptions, user, will } = session
  return (
    <>
      <PageHeader
        title={<Name text={name} />}
        beside={
          <>
            <SessionState online={online} />
            <span class="quiet">
              MQTT session{' '}
              {user !== null && (
                <>
                  of <Name text={user} />
                </>
              )}{' '}
              in <Name text={vhost} />
            </span>
          </>
        }
      >
        {connection !== null && (
          <a class="button" href={link('connections', connection)}>
            Its connection
          </a>
        )}
        {session.permissions.delete && (
          <DeleteButton<Session>
            what={`the session of ${name}`}
            verb="Delete the session"
            path={path}
            list="mqtt-sessions"
            conditions={({ messages }, fields) =>
              fields.has('later') ? {} : { max_messages: String(messages) }
            }
          >
            {(shown) => <Losses session={shown} />}
          </DeleteButton>
        )}
      </PageHeader>
      <ErrorNotice error={error} />
      <SessionFigures session={session} />
      {(subscriptions.length > 0 || !hasHidden) && (
        <Subscriptions items={subscriptions} vhost={vhost} />
      )}
      {hasHidden && (
        <p class="notice">
          It has subscribed to topics that you may not read. These are not shown.
        </p>
      )}
      <Section title="Will">
        {will === null ? <EmptyState title="The client has no will." /> : <WillFacts will={will} />}
      </Section>
    </>
  )
}

function SessionFigures({ session }: { readonly session: Session }): VNode {
  const {
    disconnected_at: leftAt,
    expires_at: expiresAt,
    queues: [queue],
    vhost,
  } = session
  return (
    <div class="figures">
      <Figure
        label="Waiting messages"
        value={count(session.messages)}
        note={
          queue === undefined
            ? 'those of QoS 0 do not wait'
            : `${count(session.messages_unacknowledged)} sent and unacked`
        }
        {...(queue !== undefined && { href: link('queues', vhost, queue) })}
      />
      {leftAt !== null && (
        <Figure
          label="Away for"
          value={duration(Date.now() - leftAt)}
          note={`since ${new Date(leftAt).toLocaleString()}`}
        />
      )}
      <Figure
        label="Expires"
        value={expiryText(session)}
        note={expiresAt !== null && new Date(expiresAt).toLocaleString()}
      />
    </div>
  )
}

function WillFacts({ will }: { readonly will: Will }): VNode {
  const { delay_interval: delay, due_at: dueAt, payload, qos, retain, topic } = will
  return (
    <>
      <Facts
        facts={[
          ['Topic', topic === null ? 'one that you may not read' : <Name text={topic} />],
          ['QoS', qos],
          ['Retained', retain ? 'yes' : 'no'],
          ['Delay', delay === 0 ? 'none' : exactDuration(delay * 1000)],
          ['Is published', dueAt === null ? null : new Date(dueAt).toLocaleString()],
        ]}
      />
      {payload !== undefined && <Payload body={will as Body} />}
    </>
  )
}

function Losses({ session }: { readonly session: Session }): VNode {
  const { messages, online, queues, subscriptions, will } = session
  const isShared = subscriptions.some(({ name }) => name.startsWith('$share/'))
  return (
    <>
      <div class="lost">
        <p>
          {counted(subscriptions.length, 'subscription')} and {counted(messages, 'waiting message')}{' '}
          are lost.
        </p>
        {isShared && (
          <p>
            A shared subscription that has no other member is lost too, with the messages in its
            queue.
          </p>
        )}
        {online && (
          <p>
            The client is online, and its connection is closed. If it comes back, it begins a new
            session.
          </p>
        )}
        {will !== null && (
          <p>
            Its will is published now
            {will.topic !== null && (
              <>
                {' '}
                to <Name text={will.topic} />
              </>
            )}
            .
          </p>
        )}
      </div>
      {queues.length > 0 && (
        <CheckField label="Delete it even if more messages have come by then" name="later" />
      )}
    </>
  )
}
