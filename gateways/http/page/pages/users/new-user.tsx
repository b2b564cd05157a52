// Makes a user with what they may do, and tells how their programs connect.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { pathOf } from '../../api/client.ts'
import { add } from '../../api/conditions.ts'
import { useLive } from '../../api/live.ts'
import type { Overview } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import { CodeExample } from '../../parts/code-example.tsx'
import { Form, TextField, textIn } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { AccessFields, accessIn } from './access-fields.tsx'
import { PasswordField, TagFields, tagsIn } from './fields.tsx'

interface Login {
  readonly name: string
  readonly password: string
  readonly vhost: string | undefined
}

export function NewUser({ onDone }: { onDone(): void }): VNode {
  const [made, setMade] = useState<Login>()
  const make = async (fields: FormData): Promise<void> => {
    const [name, password] = [textIn(fields, 'name'), textIn(fields, 'password')]
    const { vhost, ...patterns } = accessIn(fields) ?? {}
    await add(`users/${pathOf(name)}`, {
      tags: tagsIn(fields),
      ...(password === '' ? { password_hash: '' } : { password }),
      ...(vhost === undefined ? {} : { permissions: { [vhost]: patterns } }),
    })
    setMade({ name, password, vhost })
  }
  if (made !== undefined) return <Made login={made} onDone={onDone} />
  return (
    <Form verb="Add the user" act={make}>
      <TextField label="Name" name="name" isRequired />
      <PasswordField hint="Without one, nobody can log in as this user by password." />
      <AccessFields />
      <details class="more">
        <summary>Let the user come to this page</summary>
        <TagFields />
      </details>
    </Form>
  )
}

function Made({ login, onDone }: { readonly login: Login; onDone(): void }): VNode {
  const { name, password, vhost } = login
  const { data } = useLive<Overview>('overview?columns=listeners', 30)
  const port = data?.listeners?.find(({ protocol }) => protocol === 'amqp')?.port ?? 5672
  const account = [name, password].map(encodeURIComponent).join(':')
  const url = `amqp://${account}@${location.hostname}:${port}/${encodeURIComponent(vhost ?? '/')}`
  return (
    <>
      <p>
        The user <Name text={name} /> was added.
      </p>
      {password !== '' && vhost !== undefined && (
        <>
          <p>Programs connect by this address. Copy it now: the password is not shown again.</p>
          <CodeExample code={{ Address: url }} />
        </>
      )}
      <p>
        <a class="button accent" href={link('users', name)} onClick={onDone}>
          Show the user
        </a>
      </p>
    </>
  )
}
