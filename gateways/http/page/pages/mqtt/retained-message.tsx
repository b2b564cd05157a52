// The retained message of one topic.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link } from '../../app/router.ts'
import { ArgumentList } from '../../parts/arguments.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { Payload } from '../../parts/payload.tsx'
import { Facts, PageHeader, Section } from '../../parts/section.tsx'
import { DeleteButton } from './delete-button.tsx'
import type { RetainedMessage } from './types.ts'

export function RetainedMessagePage({ names }: PageProps): VNode | null {
  const { topic = '', vhost = '' } = names
  const path = `mqtt/retained/${pathOf(vhost, topic)}`
  const { data: message, error } = useLive<RetainedMessage>(path)
  if (error?.status === 404) {
    return (
      <EmptyState title={`The topic ${topic} has no retained message.`}>
        <a href={link('mqtt-retained')}>All retained messages</a>
      </EmptyState>
    )
  }
  if (message === undefined) return <ErrorNotice error={error} />
  const { expires_at: expiresAt, permissions, qos } = message
  // That only repeats the QoS.
  const { delivery_mode: _, ...properties } = message.properties
  return (
    <>
      <PageHeader
        title={<Name text={topic} />}
        beside={
          <span class="quiet">
            retained message in <Name text={vhost} />
          </span>
        }
      >
        {permissions.delete && (
          <DeleteButton<RetainedMessage>
            what={`the retained message of ${topic}`}
            verb="Delete the message"
            path={path}
            list="mqtt-retained"
          >
            {(shown) => (
              <>
                <p class="lost">
                  New subscribers no longer get this message. Present ones are not told, and the
                  topics below keep theirs.
                </p>
                <Payload body={shown} />
              </>
            )}
          </DeleteButton>
        )}
      </PageHeader>
      <ErrorNotice error={error} />
      <Section title="Payload">
        <Payload body={message} />
      </Section>
      <Section title="Details">
        <Facts
          facts={[
            ['QoS', qos],
            ['Expires', expiresAt === null ? 'never' : new Date(expiresAt).toLocaleString()],
          ]}
        />
        <ArgumentList values={properties} />
      </Section>
    </>
  )
}
