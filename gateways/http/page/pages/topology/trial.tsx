// Where would a message go? Says which queues get it, and by which binding.

import type { VNode } from 'preact'
import { useMayUnbind } from '../../api/own-permissions.ts'
import type { Arguments } from '../../api/types.ts'
import { choose, link } from '../../app/router.ts'
import { UnbindButton } from '../../parts/bindings.tsx'
import type { Column } from '../../parts/columns.ts'
import { TextField } from '../../parts/form.tsx'
import { Name, visible } from '../../parts/name.tsx'
import { counted } from '../../parts/numbers.ts'
import { Table } from '../../parts/table.tsx'
import type { Topology } from './vhost-topology.ts'
import type { Way } from './ways.ts'

export interface Trial {
  /** Undefined: none is chosen. */
  readonly exchange: string | undefined
  readonly routingKey: string
  /** As typed: `size=3, colour=red`. */
  readonly headers: string
}

/** The default exchange has no name, and an empty choice is none. */
const defaultExchange = 'amq.default'

export function trialIn(query: URLSearchParams): Trial {
  const exchange = query.get('exchange') ?? undefined
  return {
    exchange: exchange === defaultExchange ? '' : exchange,
    routingKey: query.get('key') ?? '',
    headers: query.get('headers') ?? '',
  }
}

/** Values that are JSON are taken as such. */
export function headersOf(text: string): Arguments {
  const pairs = text.split(',').map((part) => part.split(/=(.*)/s))
  return Object.fromEntries(
    pairs.flatMap(([name = '', value = '']) =>
      name.trim() === '' ? [] : [[name.trim(), headerValue(value.trim())]],
    ),
  )
}

function headerValue(text: string): unknown {
  return /^(?:-?\d+(?:\.\d+)?|true|false)$/.test(text) ? JSON.parse(text) : text
}

export function TrialForm({
  topology,
  trial,
}: {
  readonly topology: Topology
  readonly trial: Trial
}): VNode {
  const { exchange, headers, routingKey } = trial
  const hasHeaders = [...topology.exchanges.values()].some(({ type }) => type === 'headers')
  const names = [...topology.exchanges.keys()]
  return (
    <div class="trial">
      <div class="field">
        <label for="trial-exchange">A message to exchange</label>
        <select
          id="trial-exchange"
          onChange={(event) => choose({ exchange: event.currentTarget.value })}
        >
          <option value="">Choose one</option>
          {names.map((name) => (
            <option key={name} value={name || defaultExchange} selected={name === exchange}>
              {visible(name) || '(default exchange)'}
            </option>
          ))}
        </select>
      </div>
      <TextField
        label="with routing key"
        name="key"
        value={routingKey}
        onText={(key) => choose({ key })}
      />
      {hasHeaders && (
        <TextField
          label="and headers, as size=3, colour=red"
          name="headers"
          value={headers}
          onText={(text) => choose({ headers: text })}
        />
      )}
    </div>
  )
}

const columns: readonly Column<Way>[] = [
  {
    field: 'binding',
    title: 'By the binding',
    width: 200,
    show: ({ binding, queue }) => {
      if (binding === undefined) return <Name text={queue} />
      const args = Object.keys(binding.arguments).length
      return (
        <>
          {binding.routing_key === '' ? '(no key)' : <Name text={binding.routing_key} />}
          {args > 0 && ` and ${counted(args, 'argument')}`}
        </>
      )
    },
  },
  {
    field: 'exchanges',
    title: 'Of exchange',
    width: 200,
    show: ({ exchanges }) => (
      <Name text={exchanges.map((name) => name || '(default exchange)').join(' → ')} />
    ),
  },
]

interface ResultProps {
  readonly vhost: string
  readonly ways: readonly Way[]
}

export function TrialResult({ vhost, ways }: ResultProps): VNode {
  const mayUnbind = useMayUnbind()
  const isRemovable = ({ binding }: Way): boolean => binding !== undefined && mayUnbind(binding)
  if (ways.length === 0) {
    return (
      <p class="notice warning" role="status">
        No queue would get this message: it would be dropped.
      </p>
    )
  }
  const queues = new Set(ways.map(({ queue }) => queue)).size
  const isMaybe = ways.some((way) => way.isMaybe)
  const toQueue: Column<Way> = {
    field: 'queue',
    title: 'Queue',
    width: 200,
    show: ({ queue }) => (
      <a href={link('queues', vhost, queue)}>
        <Name text={queue} />
      </a>
    ),
  }
  const removal: Column<Way> = {
    field: 'remove',
    title: 'Remove',
    width: 90,
    show: (way) => way.binding && isRemovable(way) && <UnbindButton binding={way.binding} />,
  }
  return (
    <div class="trial-result">
      <p role="status">
        {isMaybe
          ? `One or some of ${counted(queues, 'queue')} would get it: an exchange on the way chooses for each message.`
          : `${counted(queues, 'queue')} would get it.`}
      </p>
      <Table
        label="Ways of the message"
        items={ways}
        columns={[toQueue, ...columns, ...(ways.some(isRemovable) ? [removal] : [])]}
        keyOf={({ binding, queue }) => `${queue} ${binding?.source} ${binding?.properties_key}`}
      />
    </div>
  )
}
