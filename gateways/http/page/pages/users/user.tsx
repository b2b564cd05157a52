// One user: tags and password, permissions in virtual hosts and for topics, and limits.

import type { VNode } from 'preact'
import { pathOf, request, session } from '../../api/client.ts'
import { keepAdministrator, replace } from '../../api/conditions.ts'
import { remove, useLive } from '../../api/live.ts'
import type { PageProps } from '../../app/page-props.ts'
import { go, link } from '../../app/router.ts'
import { Badge } from '../../parts/badge.tsx'
import { Current } from '../../parts/current.tsx'
import { ConfirmButton, DialogButton } from '../../parts/dialog.tsx'
import { CheckField, Form, textIn } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice, say } from '../../parts/notice.tsx'
import { PageHeader } from '../../parts/section.tsx'
import { LimitsSection } from '../limits/limits.tsx'
import { PasswordField, TagFields, tagsIn } from './fields.tsx'
import { TagList } from './list.tsx'
import { UserPasswords } from './passwords.tsx'
import { UserPermissions } from './permissions.tsx'
import { UserTopicPermissions } from './topic-permissions.tsx'
import type { UserEntry } from './types.ts'

export function UserPage({ names }: PageProps): VNode {
  const { name = '' } = names
  const path = `users/${pathOf(name)}`
  const { data: user, error } = useLive<UserEntry>(path)
  if (error?.status === 404) {
    return (
      <EmptyState title={`There is no user ${name}.`}>
        <a href={link('users')}>All users</a>
      </EmptyState>
    )
  }
  if (user === undefined) return <ErrorNotice error={error} />
  // Such users are changed by the command line only.
  const isProtected = user.tags.includes('protected')
  return (
    <>
      <PageHeader
        title={<Name text={name} />}
        beside={
          <>
            <TagList tags={user.tags} />
            {user.password_hash === '' && <Badge tone="quiet">no password</Badge>}
          </>
        }
      >
        {!isProtected && (
          <>
            <DialogButton label="Change password or tags">
              {(close) => (
                <Current<UserEntry> path={path}>
                  {(now) => <UserForm user={now} path={path} onDone={close} />}
                </Current>
              )}
            </DialogButton>
            <DeleteButton name={name} path={path} />
          </>
        )}
      </PageHeader>
      <ErrorNotice error={error} />
      <UserPasswords user={user} />
      <UserPermissions user={name} />
      <UserTopicPermissions user={name} />
      <LimitsSection kind="user" name={name} />
    </>
  )
}

interface FormProps {
  readonly user: UserEntry
  readonly path: string
  onDone(): void
}

function UserForm({ onDone, path, user }: FormProps): VNode {
  const hasPassword = user.password_hash !== ''
  const save = async (fields: FormData): Promise<void> => {
    const password = textIn(fields, 'password')
    // A PUT always sets the password, and somebody may have changed it while the form was open.
    const { hashing_algorithm, password_hash } = await request<UserEntry>('GET', path)
    const before = { hashing_algorithm, password_hash }
    const login = fields.has('no_password') ? { password_hash: '' } : before
    const body = { tags: tagsIn(fields), ...(password === '' ? login : { password }) }
    await replace(path, body, keepAdministrator)
    say(`${user.name} was changed.`)
    onDone()
  }
  return (
    <Form verb="Save" act={save}>
      <PasswordField hint={hasPassword ? 'Leave it empty to keep the one that is set.' : ''} />
      {hasPassword && <CheckField name="no_password" label="Take the password away" />}
      <TagFields chosen={user.tags} />
    </Form>
  )
}

function DeleteButton({ name, path }: { readonly name: string; readonly path: string }): VNode {
  const isSelf = session.value?.user.name === name
  const removeUser = async (): Promise<void> => {
    await remove(path, keepAdministrator)
    say(`${name} was deleted.`)
    go(link('users'))
  }
  return (
    <ConfirmButton
      verb="Delete"
      question={`Delete the user ${name}?`}
      typed={isSelf ? name : undefined}
      act={removeUser}
    >
      <p>
        <Name text={name} /> will no longer be able to log in, and the permissions are lost.
        {isSelf && ' This is you: you will be logged out.'}
      </p>
    </ConfirmButton>
  )
}
