// All virtual hosts and users that have limits.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { may } from '../../api/access.ts'
import { pathOf, session } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import type { Page } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import type { Column } from '../../parts/columns.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form, TextField, textIn } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { ErrorNotice } from '../../parts/notice.tsx'
import { PageHeader, Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import type { Kind, Limits } from './limits.tsx'
import { LimitFields, LimitsButton, limitNames, saveLimits } from './limits.tsx'
import type { ShowLimit } from './use.tsx'
import { NodeLimits, useShowLimit } from './use.tsx'

interface Limited {
  readonly name: string
  readonly limits: Limits
}

const words = {
  vhost: { title: 'Virtual host limits', noun: 'Virtual host', list: 'vhosts' },
  user: { title: 'User limits', noun: 'User', list: 'users' },
} as const

export function LimitsPage(): VNode {
  return (
    <>
      <PageHeader title="Limits" />
      <NodeLimits />
      <LimitList kind="vhost" />
      <LimitList kind="user" />
    </>
  )
}

function LimitList({ kind }: { readonly kind: Kind }): VNode {
  const mayChange = may('administrator')
  // Only administrators may list the limits of all users.
  const isOwn = kind === 'user' && !mayChange
  const { data, error } = useLive<readonly ({ readonly value: Limits } & Record<Kind, string>)[]>(
    isOwn ? `user-limits/${pathOf(session.value?.user.name ?? '')}` : `${kind}-limits`,
  )
  const limited = data?.map((each) => ({ name: each[kind], limits: each.value })) ?? []
  const showLimit = useShowLimit(kind)
  const { noun, title } = words[kind]
  return (
    <Section
      title={isOwn ? 'Your limits' : title}
      acts={
        mayChange && (
          <DialogButton label={`Limit a ${noun.toLowerCase()}`}>
            {(close) => <NewLimits kind={kind} limited={limited} onDone={close} />}
          </DialogButton>
        )
      }
    >
      <ErrorNotice error={error} />
      {data !== undefined && limited.length === 0 && <p class="quiet">There are none.</p>}
      {limited.length > 0 && (
        <Table
          label={title}
          items={limited}
          columns={columnsOf(kind, mayChange, showLimit)}
          keyOf={({ name }) => name}
        />
      )}
    </Section>
  )
}

function columnsOf(
  kind: Kind,
  mayChange: boolean,
  showLimit: ShowLimit,
): readonly Column<Limited>[] {
  const { list, noun } = words[kind]
  const acts: Column<Limited> = {
    field: '',
    title: 'Change',
    width: 120,
    show: ({ limits, name }) => <LimitsButton kind={kind} name={name} limits={limits} />,
  }
  return [
    {
      field: 'name',
      title: noun,
      width: 200,
      show: ({ name }) =>
        !mayChange ? (
          <Name text={name} />
        ) : (
          <a href={link(list, name)}>
            <Name text={name} />
          </a>
        ),
    },
    ...Object.entries(limitNames[kind]).map(
      ([limit, title]): Column<Limited> => ({
        field: limit,
        title,
        width: 140,
        isNumber: true,
        show: ({ limits, name }) => showLimit(name, limit, limits[limit]),
      }),
    ),
    ...(mayChange ? [acts] : []),
  ]
}

interface NewProps {
  readonly kind: Kind
  readonly limited: readonly Limited[]
  onDone(): void
}

function NewLimits({ kind, limited, onDone }: NewProps): VNode {
  const { list, noun } = words[kind]
  const [chosen, setChosen] = useState('')
  const before = limited.find(({ name }) => name === chosen)?.limits ?? {}
  const { data } = useLive<Page<{ readonly name: string }>>(
    `${list}?columns=name&page=1&page_size=500`,
    30,
  )
  const save = async (fields: FormData): Promise<void> => {
    await saveLimits({ kind, name: textIn(fields, 'name') }, before, fields)
    onDone()
  }
  return (
    <Form verb="Save" act={save}>
      <TextField label={noun} name="name" list={`${kind}-names`} isRequired onText={setChosen} />
      <datalist id={`${kind}-names`}>
        {data?.items.map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <LimitFields key={JSON.stringify(before)} kind={kind} limits={before} />
    </Form>
  )
}
