// One exchange: what comes and goes, where it goes, and what waits to be delivered later.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Exchange } from '../../api/types.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link } from '../../app/router.ts'
import { ArgumentList } from '../../parts/arguments.tsx'
import { Bindings } from '../../parts/bindings.tsx'
import { historyQuery } from '../../parts/history.ts'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { chosenRange } from '../../parts/range-choice.tsx'
import { PageHeader, Section } from '../../parts/section.tsx'
import { ExchangeActs } from './acts.tsx'
import { ExchangeCharts } from './charts.tsx'
import { ExchangeFeatures } from './columns.tsx'
import { DelayedMessages } from './delayed-messages.tsx'

export function ExchangePage({ names }: PageProps): VNode | null {
  const { name = '', vhost = '' } = names
  const range = chosenRange()
  const path = `exchanges/${pathOf(vhost, name)}`
  const { data: exchange, error } = useLive<Exchange>(
    `${path}?${historyQuery(range)}`,
    range.step > 1 ? 5 : 1,
  )
  if (error?.status === 404) {
    return (
      <EmptyState title={`There is no exchange ${name} in the virtual host ${vhost}.`}>
        <a href={link('exchanges')}>All exchanges</a>
      </EmptyState>
    )
  }
  if (exchange === undefined) return <ErrorNotice error={error} />
  const end = { kind: 'exchange', vhost, name: exchange.name } as const
  const hasArguments = Object.keys(exchange.arguments).length > 0
  return (
    <>
      <PageHeader
        title={exchange.name === '' ? '(default exchange)' : <Name text={name} />}
        beside={
          <>
            <ExchangeFeatures exchange={exchange} />
            <span class="quiet">
              {exchange.type} exchange in <Name text={vhost} />
            </span>
          </>
        }
      >
        <ExchangeActs exchange={exchange} path={path} />
      </PageHeader>
      <ErrorNotice error={error} />
      <ExchangeCharts exchange={exchange} range={range} />
      {delays(exchange) && exchange.permissions?.read && (
        <DelayedMessages key={path} path={path} vhost={vhost} isOpen={exchange.permissions.write} />
      )}
      <Bindings
        title="Bindings from here"
        path={`${path}/bindings/source`}
        end={{ ...end, isSource: true }}
        isOpen={exchange.permissions?.read === true}
        empty={
          <EmptyState title="Nothing is bound to this exchange.">
            <p>Messages that come here are dropped until a binding leads them on.</p>
          </EmptyState>
        }
      />
      {exchange.name !== '' && (
        <Bindings
          title="Bindings to here"
          path={`${path}/bindings/destination`}
          end={{ ...end, isSource: false }}
          isOpen={exchange.permissions?.write === true}
          empty={<p class="quiet">No other exchange sends to this one.</p>}
        />
      )}
      {hasArguments && (
        <Section title="Arguments">
          <ArgumentList values={exchange.arguments} />
        </Section>
      )}
    </>
  )
}

/** Whether it may keep messages for later. */
function delays({ arguments: args, policy, type }: Exchange): boolean {
  return type === 'x-delayed-message' || args['x-delayed-exchange'] === true || Boolean(policy)
}
