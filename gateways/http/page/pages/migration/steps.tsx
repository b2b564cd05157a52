// What can be done with a migration that is under way.

import type { VNode } from 'preact'
import { change } from '../../api/live.ts'
import { ConfirmButton, DialogButton } from '../../parts/dialog.tsx'
import { CheckField, Form } from '../../parts/form.tsx'
import { say } from '../../parts/notice.tsx'
import { LoginFields } from './start.tsx'
import type { Migration } from './types.ts'

export function MigrationSteps({ migration }: { readonly migration: Migration }): VNode | null {
  const { abandoned, clients_there: there, from, phase } = migration
  if (abandoned) return null
  const renew = async (fields: FormData): Promise<void> => {
    await change('POST', 'migration/start', Object.fromEntries(fields))
    say('The migration is up to date.')
  }
  return (
    <>
      {phase !== 'undoing' && (
        <Step
          step="finish"
          verb="Finish"
          forced="wait neither for its clients nor for its delayed messages"
        >
          The remaining messages come over, and the old broker gets nothing more. This cannot be
          undone.
        </Step>
      )}
      {['joined', 'finishing', 'undoing'].includes(phase) && (
        <Step
          step="undo"
          verb="Undo"
          forced="wait neither for the clients here nor for delayed messages"
        >
          All messages go back to the old broker. The definitions that were copied stay here.
        </Step>
      )}
      <DialogButton label="Update" title="Update the login and the users">
        {(close) => (
          <Form verb="Update" act={(fields) => renew(fields).then(close)}>
            <p>
              This takes a new password, and copies the users, permissions and policies that are
              missing here.
            </p>
            <LoginFields from={from} />
          </Form>
        )}
      </DialogButton>
      {there === null && (
        <ConfirmButton
          verb="Abandon"
          question="End without the old broker?"
          typed="abandon"
          act={() => change('POST', 'migration/abandon')}
        >
          <p>
            This is for an old broker that is gone for good. The messages that it has do not come
            over.
          </p>
        </ConfirmButton>
      )}
    </>
  )
}

interface StepProps {
  readonly step: 'finish' | 'undo'
  readonly verb: string
  /** What force does. */
  readonly forced: string
  readonly children: string
}

function Step({ children, forced, step, verb }: StepProps): VNode {
  const take = (fields: FormData): Promise<unknown> =>
    change('POST', `migration/${step}`, { force: fields.has('force') })
  return (
    <DialogButton
      label={verb}
      title={`${verb} the migration?`}
      tone={step === 'finish' ? 'accent' : 'plain'}
    >
      {(close) => (
        <Form verb={verb} act={(fields) => take(fields).then(close)}>
          <p>{children}</p>
          <CheckField name="force" label={`Force: ${forced}`} />
        </Form>
      )}
    </DialogButton>
  )
}
