// One connection: whose it is, how much passes, and what it has open.

import type { VNode } from 'preact'
import { useEffect } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Connection } from '../../api/types.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link, nameTab } from '../../app/router.ts'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { bytes, count, duration } from '../../parts/numbers.ts'
import { Figure, PageHeader } from '../../parts/section.tsx'
import { ConnectionChannels } from './channels.tsx'
import { ConnectionCharts } from './charts.tsx'
import { CloseButton } from './close-button.tsx'
import { ConnectionDetails } from './details.tsx'
import { ConnectionSessions } from './sessions.tsx'
import { ConnectionState } from './state.tsx'
import { StreamClients } from './stream-clients.tsx'
import { ConnectionSubscriptions } from './subscriptions.tsx'

export function ConnectionPage({ names }: PageProps): VNode | null {
  const { name = '' } = names
  const path = `connections/${pathOf(name)}`
  const { data: connection, error } = useLive<Connection>(path)
  const givenName = connection?.user_provided_name
  useEffect(() => {
    if (givenName) nameTab(givenName)
  }, [givenName])
  if (error?.status === 404) {
    return (
      <EmptyState title={`The connection ${name} is closed.`}>
        <a href={link('connections')}>All connections</a>
      </EmptyState>
    )
  }
  if (connection === undefined) return <ErrorNotice error={error} />
  const { protocol, user, vhost } = connection
  const hasChannels = protocol.endsWith('AMQP 0-9-1')
  return (
    <>
      <PageHeader
        title={<Name text={givenName || name} />}
        beside={
          <>
            <ConnectionState state={connection.state} />
            <span class="quiet">
              {protocol} by <Name text={user} /> to <Name text={vhost} />
            </span>
          </>
        }
      >
        {connection.mqtt_session !== undefined && (
          <a class="button" href={link('mqtt-sessions', vhost, connection.mqtt_session)}>
            Its session
          </a>
        )}
        <CloseButton connection={connection} path={path} />
      </PageHeader>
      <ErrorNotice error={error} />
      <div class="figures">
        <Figure label="From client" value={bytes(connection.recv_oct)} note="received in all" />
        <Figure label="To client" value={bytes(connection.send_oct)} note="sent in all" />
        {hasChannels && <Figure label="Channels" value={count(connection.channels)} />}
        <Figure
          label="Connected for"
          value={duration(Date.now() - connection.connected_at)}
          note={`since ${new Date(connection.connected_at).toLocaleString()}`}
        />
      </div>
      <ConnectionCharts name={name} hasChannels={hasChannels} />
      {hasChannels && <ConnectionChannels path={path} />}
      {protocol.endsWith('AMQP 1-0') && <ConnectionSessions path={path} />}
      {/MQTT|STOMP/.test(protocol) && <ConnectionSubscriptions path={path} vhost={vhost} />}
      {protocol === 'stream' && <StreamClients name={name} vhost={vhost} />}
      <ConnectionDetails connection={connection} />
    </>
  )
}
