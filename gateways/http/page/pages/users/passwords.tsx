// When the passwords of a user expire, and the additional ones, by which the user can log in too.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { keepAdministrator } from '../../api/conditions.ts'
import { change, useLive } from '../../api/live.ts'
import { ConfirmButton } from '../../parts/dialog.tsx'
import { Name } from '../../parts/name.tsx'
import { Section } from '../../parts/section.tsx'
import type { UserEntry } from './types.ts'

interface AdditionalPassword {
  readonly name: string
  readonly expires_at: string | null
}

export function UserPasswords({ user }: { readonly user: UserEntry }): VNode | null {
  const path = pathOf('users', user.name, 'passwords')
  const { data: additional = [] } = useLive<readonly AdditionalPassword[]>(path)
  if (additional.length === 0 && user.password_expires_at === undefined) return null
  return (
    <Section title="Passwords">
      {user.password_hash !== '' && (
        <p>The main password {expiryText(user.password_expires_at)}.</p>
      )}
      {additional.map(({ expires_at, name }) => (
        <div key={name}>
          The additional password <Name text={name} /> {expiryText(expires_at)}.{' '}
          <ConfirmButton
            verb="Revoke"
            question={`Revoke the password ${name}?`}
            act={() => change('DELETE', `${path}/${pathOf(name)}`, undefined, keepAdministrator)}
          >
            <p>Clients can no longer log in with it. Open connections stay.</p>
          </ConfirmButton>
        </div>
      ))}
    </Section>
  )
}

function expiryText(written: string | null | undefined): string {
  if (!written) return 'never expires'
  const time = new Date(written)
  return `${time.getTime() > Date.now() ? 'expires' : 'expired'} on ${time.toLocaleString()}`
}
