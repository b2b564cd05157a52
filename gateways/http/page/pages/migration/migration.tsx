// Moving in from another broker: the plan and the start, or the migration that is under way.

import type { VNode } from 'preact'
import { useLive } from '../../api/live.ts'
import { Badge } from '../../parts/badge.tsx'
import { Name, visible } from '../../parts/name.tsx'
import { ErrorNotice } from '../../parts/notice.tsx'
import { count, dateAndTime } from '../../parts/numbers.ts'
import { Facts, PageHeader, Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import { countColumn, nameColumn, Sentences } from './parts.tsx'
import { StartSection } from './start.tsx'
import { MigrationSteps } from './steps.tsx'
import type { Client, Counts, Migration } from './types.ts'

export function MigrationPage(): VNode {
  const { data, error } = useLive<Migration>('migration', 2)
  const migration = data?.phase === 'none' ? undefined : data
  const isUnderWay = migration !== undefined && migration.ended_at === undefined
  return (
    <>
      <PageHeader
        title="Migration"
        beside={
          migration && (
            <Badge tone={migration.problems.length > 0 ? 'warning' : 'good'}>
              {migration.phase}
            </Badge>
          )
        }
      >
        {isUnderWay && <MigrationSteps migration={migration} />}
      </PageHeader>
      <ErrorNotice error={error} />
      {migration && <Progress migration={migration} />}
      {isUnderWay && <OldClients migration={migration} />}
      {data !== undefined && !isUnderWay && <StartSection />}
    </>
  )
}

interface Props {
  readonly migration: Migration
}

const countColumns = [
  nameColumn('vhost', 'Virtual host'),
  countColumn('fetched', 'Came here'),
  countColumn('sent', 'Went there'),
  countColumn('there', 'Queued there'),
  countColumn('here', 'Queued here'),
  countColumn('waiting', 'On their way'),
]

function Progress({ migration }: Props): VNode {
  const { counts, description, ended_at: ended, from, problems, product } = migration
  return (
    <Section title={ended === undefined ? 'Progress' : 'The last migration'}>
      <div class="migration">
        <p role="status">
          <strong>{description}</strong>
        </p>
        <Sentences title="Problems" tone="bad" lines={problems} />
        <Sentences title="It waits, because" tone="warning" lines={migration.waits_for} />
        <Facts
          facts={[
            ['From', <Name key="from" text={`${product} at ${from}`} />],
            ['Started', dateAndTime(migration.started_at)],
            ['Ended', ended && dateAndTime(ended)],
            ['Next', visible(migration.next_step)],
          ]}
        />
        <Table<Counts>
          label="Messages"
          items={counts}
          columns={countColumns}
          keyOf={({ vhost }) => vhost}
        />
      </div>
    </Section>
  )
}

const clientColumns = [
  nameColumn('name', 'Name'),
  nameColumn('user', 'User'),
  nameColumn('host', 'Host'),
  nameColumn('protocol', 'Protocol'),
  nameColumn('vhost', 'Virtual host'),
]

function OldClients({ migration: { clients_here: here, clients_there: there } }: Props): VNode {
  const items = there?.items ?? []
  const rest = (there?.count ?? 0) - items.length
  return (
    <Section
      title="Clients on the old broker"
      beside={there && `${count(there.count)} there, ${count(here?.count)} here`}
    >
      {items.length === 0 ? (
        <p class="quiet">{there ? 'None is left.' : 'The old broker does not answer.'}</p>
      ) : (
        <Table<Client>
          label="Clients"
          items={items}
          columns={clientColumns}
          keyOf={(each) => String(items.indexOf(each))}
        />
      )}
      {rest > 0 && <p class="quiet">… and {count(rest)} more</p>}
    </Section>
  )
}
