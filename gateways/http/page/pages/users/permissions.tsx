// What a user may do with queues and exchanges, in each virtual host. The page of a virtual host shows the
// same by user.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { add, replace } from '../../api/conditions.ts'
import { change, useLive } from '../../api/live.ts'
import { link } from '../../app/router.ts'
import { chosenVhost, useVhosts } from '../../app/vhosts.ts'
import type { Column } from '../../parts/columns.ts'
import { Current } from '../../parts/current.tsx'
import { ConfirmButton, DialogButton } from '../../parts/dialog.tsx'
import { Form } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState } from '../../parts/notice.tsx'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import { firstVhost, VhostField } from '../../parts/vhost-field.tsx'
import { accessIn, ChangedAccessFields } from './access-fields.tsx'
import { PatternText } from './patterns.tsx'
import type { Permission } from './types.ts'

const access: readonly Column<Permission>[] = [
  column('configure', 'Configure'),
  column('write', 'Write'),
  column('read', 'Read'),
  {
    field: '',
    title: 'Change',
    width: 160,
    show: (permission) => <PermissionActs permission={permission} />,
  },
]

const byVhost: readonly Column<Permission>[] = [
  {
    field: 'vhost',
    title: 'Virtual host',
    width: 160,
    show: ({ vhost }) => (
      <a href={link('vhosts', vhost)}>
        <Name text={vhost} />
      </a>
    ),
  },
  ...access,
]

const byUser: readonly Column<Permission>[] = [
  {
    field: 'user',
    title: 'User',
    width: 160,
    show: ({ user }) => (
      <a href={link('users', user)}>
        <Name text={user} />
      </a>
    ),
  },
  ...access,
]

function column(field: 'configure' | 'write' | 'read', title: string): Column<Permission> {
  return { field, title, width: 160, show: (each) => <PatternText pattern={each[field]} /> }
}

export function UserPermissions({ user }: { readonly user: string }): VNode {
  const { data } = useLive<readonly Permission[]>(`users/${pathOf(user)}/permissions`)
  return (
    <Section
      title="Permissions"
      acts={
        <DialogButton label="Set permissions">
          {(close) => <SetPermissions user={user} onDone={close} />}
        </DialogButton>
      }
    >
      {data?.length === 0 && (
        <EmptyState title="This user may not enter any virtual host, and so cannot connect." />
      )}
      {data !== undefined && data.length > 0 && (
        <Table label="Permissions" items={data} columns={byVhost} keyOf={({ vhost }) => vhost} />
      )}
    </Section>
  )
}

export function VhostPermissions({ vhost }: { readonly vhost: string }): VNode {
  const { data } = useLive<readonly Permission[]>(`vhosts/${pathOf(vhost)}/permissions`)
  return (
    <Section title="Permissions">
      {data?.length === 0 && (
        <EmptyState title="No user may enter this virtual host.">
          <a href={link('users')}>Choose a user, and set permissions</a>
        </EmptyState>
      )}
      {data !== undefined && data.length > 0 && (
        <Table label="Permissions" items={data} columns={byUser} keyOf={({ user }) => user} />
      )}
    </Section>
  )
}

interface FormProps {
  readonly user: string
  /** Undefined: it can be chosen. */
  readonly vhost?: string
  onDone(): void
}

function SetPermissions(props: FormProps): VNode {
  return (
    <Current<readonly Permission[]> path={`users/${pathOf(props.user)}/permissions`}>
      {(all) => <PermissionForm {...props} all={all} />}
    </Current>
  )
}

function PermissionForm(props: FormProps & { readonly all: readonly Permission[] }): VNode {
  const { all, onDone, user } = props
  const vhosts = useVhosts()
  const [chosen, setChosen] = useState(props.vhost ?? (chosenVhost.value || all[0]?.vhost))
  const vhost = chosen ?? firstVhost(vhosts)
  const before = all.find((each) => each.vhost === vhost)
  const save = async (fields: FormData): Promise<void> => {
    const { vhost: _, ...patterns } = accessIn(fields) ?? {}
    const put = before === undefined ? add : replace
    await put(`permissions/${pathOf(vhost, user)}`, patterns)
    onDone()
  }
  return (
    <Form verb="Save" act={save}>
      {props.vhost === undefined && <VhostField value={vhost} onChoice={setChosen} />}
      <ChangedAccessFields key={vhost} vhost={vhost} patterns={before} />
    </Form>
  )
}

function PermissionActs({ permission }: { readonly permission: Permission }): VNode {
  const { user, vhost } = permission
  const path = `permissions/${pathOf(vhost, user)}`
  return (
    <span class="badges">
      <DialogButton label="Change" title={`What ${user} may do in ${vhost}`}>
        {(close) => <SetPermissions user={user} vhost={vhost} onDone={close} />}
      </DialogButton>
      <ConfirmButton
        verb="Remove"
        question={`Keep ${user} out of ${vhost}?`}
        act={() => change('DELETE', path)}
      >
        <p>
          <Name text={user} /> will no longer be able to connect to <Name text={vhost} />.
        </p>
      </ConfirmButton>
    </span>
  )
}
