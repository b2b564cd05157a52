// Federation: its links, and the upstreams that they lead to.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { link } from '../../app/router.ts'
import { LinkDefinitions, valueColumn } from './definitions.tsx'
import { KeyField, MoreOptions, NumberField, UrisField } from './link-fields.tsx'
import { LinksHeader, textColumn } from './link-table.tsx'
import type { LinkStatus } from './statuses.tsx'
import { LinkStatuses } from './statuses.tsx'

interface FederationLink extends LinkStatus {
  readonly id: string
  readonly node: string
  readonly type: 'exchange' | 'queue'
  readonly exchange?: string
  readonly queue?: string
  readonly upstream: string
  readonly uri: string
}

export function FederationPage(): VNode {
  return (
    <>
      <LinksHeader title="Federation" />
      <LinkStatuses<FederationLink>
        noun="federation-links"
        empty="Nothing is federated."
        nameOf={(each) => `${each.type} ${each[each.type]}`}
        idOf={({ id, node, vhost = '' }) => pathOf(vhost, id, node)}
        columns={[textColumn('Upstream', ({ upstream, uri }) => [upstream, uri])]}
      />
      <LinkDefinitions
        title="Upstreams"
        component="federation-upstream"
        verb="Add an upstream"
        empty="Add an upstream: another broker that exchanges or queues get messages from."
        lost="Its links stop. Messages that wait at the upstream for federated exchanges are deleted."
        columns={[
          valueColumn('URI', (value) => value['uri']),
          valueColumn('Ack mode', (value) => value['ack-mode'] ?? 'on-confirm'),
          valueColumn('Max hops', (value) => value['max-hops'] ?? 1),
        ]}
      >
        <UrisField label="URI" name="uri" hint="amqp://user:password@host/vhost" isRequired />
        <MoreOptions prefetch="prefetch-count">
          <KeyField
            label="Exchange"
            name="exchange"
            hint="Its name at the upstream, if that differs."
          />
          <KeyField label="Queue" name="queue" hint="Its name at the upstream, if that differs." />
          <NumberField
            label="Max hops"
            name="max-hops"
            hint="Links that a message may pass; 1 if empty."
          />
          <NumberField
            label="Expires"
            name="expires"
            hint="Milliseconds for which the upstream keeps its queue without a link."
          />
          <NumberField
            label="Message TTL"
            name="message-ttl"
            hint="Milliseconds for which a message waits in that queue."
          />
        </MoreOptions>
      </LinkDefinitions>
      <p class="quiet next-step">
        To federate exchanges or queues, give them a <a href={link('policies')}>policy</a> with{' '}
        <code>federation-upstream-set: all</code>, or with the name of one upstream.
      </p>
    </>
  )
}
