// Shovels: how they do, and how they are defined.

import type { VNode } from 'preact'
import { Fragment } from 'preact'
import { useContext, useState } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import type { Arguments } from '../../api/types.ts'
import { SelectField } from '../../parts/form.tsx'
import { LinkDefinitions, valueColumn } from './definitions.tsx'
import {
  ChoiceField,
  Edited,
  FlagField,
  KeyField,
  MoreOptions,
  NumberField,
  UrisField,
} from './link-fields.tsx'
import { LinksHeader, textColumn } from './link-table.tsx'
import type { LinkStatus } from './statuses.tsx'
import { LinkStatuses } from './statuses.tsx'

type Shovel = LinkStatus & Arguments & { readonly name: string }

const endings = [
  ['never', 'Never'],
  ['queue-length', 'After the messages that are in the queue now'],
] as const

export function ShovelsPage(): VNode {
  return (
    <>
      <LinksHeader title="Shovels" />
      <LinkStatuses<Shovel>
        noun="shovels"
        empty="No shovel runs."
        nameOf={({ name }) => name}
        idOf={({ name, vhost = '/' }) => pathOf(vhost, name)}
        columns={[
          textColumn('Source', (shovel) => linesOfEnd(shovel, 'src_')),
          textColumn('Destination', (shovel) => linesOfEnd(shovel, 'dest_')),
        ]}
      />
      <LinkDefinitions
        title="Dynamic shovels"
        component="shovel"
        verb="Add a shovel"
        empty="Add a shovel to move messages to another queue, another broker or a webhook."
        lost="The shovel stops. Messages that it has not moved stay in its source queue."
        complete={completeShovel}
        columns={[
          valueColumn('Source', (value) => linesOfEnd(value, 'src-')),
          valueColumn('Destination', (value) => linesOfEnd(value, 'dest-')),
          valueColumn('Ack mode', (value) => value['ack-mode'] ?? 'on-confirm'),
        ]}
      >
        <EndFields side="src" title="Source" />
        <EndFields side="dest" title="Destination" />
        <MoreOptions prefetch="src-prefetch-count">
          <NumberField label="Rate limit" name="max-rate" hint="Messages per second." />
          <ChoiceField label="Delete the shovel" name="src-delete-after" options={endings} />
          <FlagField label="Add forwarding headers" name="dest-add-forward-headers" />
        </MoreOptions>
      </LinkDefinitions>
    </>
  )
}

/** `queue orders`, and where that is. */
function linesOfEnd(fields: Arguments, prefix: string): unknown[] {
  const names = ['queue', 'exchange', 'address'].filter((kind) => fields[prefix + kind])
  return [...names.map((kind) => `${kind} ${fields[prefix + kind]}`), fields[`${prefix}uri`]].flat()
}

function completeShovel(value: Arguments, vhost: string): Arguments {
  const here = `amqp:///${pathOf(vhost)}`
  return { 'src-uri': here, 'dest-uri': here, ...value }
}

const kinds = [
  ['queue', 'Queue'],
  ['exchange', 'Exchange'],
  ['address', 'AMQP 1.0 address'],
] as const

/** Which fields show an end. */
function kindOf(value: Arguments, side: string): string {
  if (/^https?:/.test(String(value[`${side}-uri`]))) return 'webhook'
  return kinds.find(([kind]) => value[`${side}-${kind}`] !== undefined)?.[0] ?? 'queue'
}

function EndFields({
  side,
  title,
}: {
  readonly side: 'src' | 'dest'
  readonly title: string
}): VNode {
  const edited = useContext(Edited)
  const [kind, setKind] = useState(kindOf(edited ?? {}, side))
  const options = side === 'dest' ? [...kinds, ['webhook', 'Webhook'] as const] : kinds
  const isAmqp10 = kind === 'address'
  return (
    <>
      <SelectField label={title} name="" value={kind} options={options} onChoice={setKind} />
      {kind === 'webhook' ? (
        <Fragment key={kind}>
          <UrisField
            label="URL"
            name="dest-uri"
            hint="Each message is sent there by POST."
            isRequired
          />
          <KeyField
            label="Secret"
            name="dest-secret"
            type="password"
            autocomplete="new-password"
            hint="With one, requests are signed."
          />
          <NumberField
            label="Attempts"
            name="dest-max-attempts"
            hint="After so many, a message is dead-lettered. If empty, it is retried until it succeeds."
          />
        </Fragment>
      ) : (
        <>
          <KeyField
            key={kind}
            label={`${title} ${kind}`}
            name={`${side}-${kind}`}
            // A stored destination may name none, or the default exchange.
            isRequired={edited === undefined || Boolean(edited[`${side}-${kindOf(edited, side)}`])}
          />
          {kind === 'exchange' && (
            <KeyField label={`${title} routing key`} name={`${side}-exchange-key`} />
          )}
          {isAmqp10 && <input type="hidden" name={`${side}-protocol`} value="amqp10" />}
          <UrisField
            label={`${title} URI`}
            name={`${side}-uri`}
            isRequired={isAmqp10}
            hint={
              isAmqp10
                ? 'amqp://user:password@host'
                : 'amqp://user:password@host/vhost, or empty for this virtual host.'
            }
          />
        </>
      )}
    </>
  )
}
