// The columns of the list of exchanges, and what is special about each.

import type { VNode } from 'preact'
import type { Exchange } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import { Badge } from '../../parts/badge.tsx'
import type { Column } from '../../parts/columns.ts'
import { Name, visible } from '../../parts/name.tsx'
import { rate } from '../../parts/numbers.ts'

export const exchangeColumns: readonly Column<Exchange>[] = [
  {
    field: 'name',
    title: 'Name',
    width: 200,
    needs: ['vhost'],
    show: ({ name, vhost }) => (
      <a href={link('exchanges', vhost, name === '' ? 'amq.default' : name)}>
        {name === '' ? '(default exchange)' : <Name text={name} />}
      </a>
    ),
  },
  { field: 'vhost', title: 'Virtual host', width: 120, show: ({ vhost }) => <Name text={vhost} /> },
  { field: 'type', title: 'Type', width: 170, show: ({ type }) => <Name text={type} /> },
  {
    field: 'arguments',
    title: 'Features',
    width: 170,
    isUnsorted: true,
    needs: ['durable', 'auto_delete', 'internal', 'policy'],
    show: (exchange) => <ExchangeFeatures exchange={exchange} />,
  },
  rates('publish_in', 'Messages in'),
  rates('publish_out', 'Messages out'),
]

function rates(counter: 'publish_in' | 'publish_out', title: string): Column<Exchange> {
  return {
    field: `message_stats.${counter}_details.rate`,
    title,
    width: 120,
    isNumber: true,
    show: ({ message_stats: stats }) => rate(stats?.[`${counter}_details`]?.rate),
  }
}

type Features = Pick<Exchange, 'arguments' | 'auto_delete' | 'durable' | 'internal' | 'policy'>

/** By the letters that RabbitMQ's page has for them. */
export function ExchangeFeatures({ exchange }: { readonly exchange: Features }): VNode {
  const { arguments: args, auto_delete: autoDelete, durable, internal, policy } = exchange
  return (
    <span class="badges">
      {durable && <Badge title="Durable: is there after a restart">D</Badge>}
      {autoDelete && <Badge title="Auto-delete: goes with its last binding">AD</Badge>}
      {internal && <Badge title="Internal: only other exchanges send to it">I</Badge>}
      {args['alternate-exchange'] !== undefined && (
        <Badge title={`Alternate exchange: ${args['alternate-exchange']}`}>AE</Badge>
      )}
      {policy && <Badge title={`Policy: ${policy}`}>{visible(policy)}</Badge>}
    </span>
  )
}
