// What one can do to a policy that is there.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { pathOf } from '../../api/client.ts'
import { change } from '../../api/live.ts'
import { Current } from '../../parts/current.tsx'
import { ConfirmButton, DialogButton } from '../../parts/dialog.tsx'
import { PolicyForm } from './policy-form.tsx'
import type { Policy, PolicyKind } from './types.ts'

export function mayChange(kind: PolicyKind): boolean {
  return may(kind === 'policies' ? 'policymaker' : 'administrator')
}

interface ActsProps {
  readonly kind: PolicyKind
  readonly policy: Policy
}

export function PolicyActs({ kind, policy }: ActsProps): VNode {
  const { name, vhost } = policy
  const path = `${kind}/${pathOf(vhost, name)}`
  return (
    <span class="badges">
      <DialogButton label="Change" title={`Change ${name}`}>
        {(close) => (
          <Current<Policy> path={path}>
            {(now) => <PolicyForm kind={kind} policy={now} onDone={close} />}
          </Current>
        )}
      </DialogButton>
      <ConfirmButton
        verb="Delete"
        question={`Delete the policy ${name}?`}
        act={() => change('DELETE', path)}
      >
        <p>
          Queues and exchanges that have it get the next policy that matches, or none. Limits that
          it sets are gone at once.
        </p>
      </ConfirmButton>
    </span>
  )
}
