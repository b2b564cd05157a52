// Which routing keys a user may use with topic exchanges.

import type { VNode } from 'preact'
import { Fragment } from 'preact'
import { useState } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { add, replace } from '../../api/conditions.ts'
import { change, useLive } from '../../api/live.ts'
import { useVhosts } from '../../app/vhosts.ts'
import type { Column } from '../../parts/columns.ts'
import { Current } from '../../parts/current.tsx'
import { ConfirmButton, DialogButton } from '../../parts/dialog.tsx'
import { Form, TextField, textIn } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { ObjectField } from '../../parts/object-field.tsx'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import { firstVhost, VhostField } from '../../parts/vhost-field.tsx'
import { everything, PatternText } from './patterns.tsx'
import type { TopicPermission } from './types.ts'

const columns: readonly Column<TopicPermission>[] = [
  { field: 'vhost', title: 'Virtual host', width: 160, show: ({ vhost }) => <Name text={vhost} /> },
  {
    field: 'exchange',
    title: 'Exchange',
    width: 160,
    show: ({ exchange }) => <Name text={exchange || 'amq.default'} />,
  },
  {
    field: 'write',
    title: 'May publish with',
    width: 160,
    show: ({ write }) => <PatternText pattern={write} />,
  },
  {
    field: 'read',
    title: 'May bind with',
    width: 160,
    show: ({ read }) => <PatternText pattern={read} />,
  },
  {
    field: '',
    title: 'Change',
    width: 160,
    show: (permission) => (
      <span class="badges">
        <SetButton label="Change" user={permission.user} start={permission} />
        <RemoveButton permission={permission} />
      </span>
    ),
  },
]

export function UserTopicPermissions({ user }: { readonly user: string }): VNode {
  const { data = [] } = useLive<readonly TopicPermission[]>(
    `users/${pathOf(user)}/topic-permissions`,
  )
  return (
    <Section
      title="Topic permissions"
      acts={<SetButton label="Set topic permissions" user={user} start={undefined} />}
    >
      {data.length === 0 ? (
        <p class="quiet">
          Every routing key is allowed, at all topic exchanges that the permissions allow.
        </p>
      ) : (
        <Table
          label="Topic permissions"
          items={data}
          columns={columns}
          keyOf={({ exchange, vhost }) => `${vhost}/${exchange}`}
        />
      )}
    </Section>
  )
}

interface SetProps {
  readonly user: string
  /** The virtual host and exchange that are chosen at first. */
  readonly start: Pick<TopicPermission, 'vhost' | 'exchange'> | undefined
}

function SetButton({ label, ...props }: SetProps & { readonly label: string }): VNode {
  return (
    <DialogButton label={label} title="Set topic permissions">
      {(close) => (
        <Current<readonly TopicPermission[]> path={`users/${pathOf(props.user)}/topic-permissions`}>
          {(all) => <TopicForm {...props} all={all} onDone={close} />}
        </Current>
      )}
    </DialogButton>
  )
}

interface FormProps extends SetProps {
  readonly all: readonly TopicPermission[]
  onDone(): void
}

/** Without an entry every key is allowed, so only that case begins with everything. */
function TopicForm({ all, onDone, start, user }: FormProps): VNode {
  const vhosts = useVhosts()
  const [chosen, setChosen] = useState(start?.vhost)
  const [exchange, setExchange] = useState(start?.exchange ?? 'amq.topic')
  const vhost = chosen ?? firstVhost(vhosts)
  const before = all.find((each) => each.vhost === vhost && each.exchange === exchange)
  const save = async (fields: FormData): Promise<void> => {
    const put = before === undefined ? add : replace
    await put(`topic-permissions/${pathOf(vhost, user)}`, {
      exchange,
      write: textIn(fields, 'write'),
      read: textIn(fields, 'read'),
    })
    onDone()
  }
  return (
    <Form verb="Save" act={save}>
      <VhostField value={vhost} onChoice={setChosen} />
      <ObjectField
        key={vhost}
        label="Topic exchange"
        name="exchange"
        kind="exchange"
        vhost={vhost}
        value={exchange}
        onText={setExchange}
      />
      <Fragment key={before}>
        <TextField
          label="Routing keys to publish with"
          name="write"
          value={before?.write ?? everything}
          hint="A regular expression. {username}, {vhost} and {client_id} stand for those of the client."
        />
        <TextField label="Keys to bind with" name="read" value={before?.read ?? everything} />
      </Fragment>
    </Form>
  )
}

function RemoveButton({ permission }: { readonly permission: TopicPermission }): VNode {
  const { exchange, user, vhost } = permission
  const path = `topic-permissions/${pathOf(vhost, user, exchange || 'amq.default')}`
  return (
    <ConfirmButton
      verb="Remove"
      question="Remove this restriction?"
      act={() => change('DELETE', path)}
    >
      <p>
        <Name text={user} /> will be able to use every routing key at{' '}
        <Name text={exchange || 'amq.default'} />.
      </p>
    </ConfirmButton>
  )
}
