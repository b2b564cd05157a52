// The limits of a user or a virtual host: shown, and changed.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { add, replace } from '../../api/conditions.ts'
import { change, useLive } from '../../api/live.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form, TextField, textIn } from '../../parts/form.tsx'
import { Facts, Section } from '../../parts/section.tsx'
import { useShowLimit } from './use.tsx'

export type Kind = 'user' | 'vhost'
export type Limits = Readonly<Record<string, number>>

/** What can be limited, and what that means. */
export const limitNames: Readonly<Record<Kind, Readonly<Record<string, string>>>> = {
  user: {
    'max-connections': 'Connections',
    'max-channels': 'Channels',
    'max-publish-rate': 'Published messages per second',
  },
  vhost: {
    'max-connections': 'Connections',
    'max-queues': 'Queues',
    'max-publish-rate': 'Published messages per second',
  },
}

interface Props {
  readonly kind: Kind
  readonly name: string
}

export function LimitsSection({ kind, name }: Props): VNode {
  const path = `${kind}-limits/${pathOf(name)}`
  const { data } = useLive<readonly { readonly value: Limits }[]>(path)
  const limits = data?.[0]?.value ?? {}
  const showLimit = useShowLimit(kind, name)
  return (
    <Section title="Limits" acts={<LimitsButton kind={kind} name={name} limits={limits} />}>
      <Facts
        facts={Object.entries(limitNames[kind]).map(([limit, text]) => [
          text,
          showLimit(name, limit, limits[limit]),
        ])}
      />
    </Section>
  )
}

export function LimitsButton({ kind, limits, name }: Props & { readonly limits: Limits }): VNode {
  return (
    <DialogButton label="Change limits" title={`Limits of ${name}`}>
      {(close) => (
        <Form
          verb="Save"
          act={async (fields) => {
            await saveLimits({ kind, name }, limits, fields)
            close()
          }}
        >
          <LimitFields kind={kind} limits={limits} />
        </Form>
      )}
    </DialogButton>
  )
}

interface FieldsProps {
  readonly kind: Kind
  readonly limits?: Limits
}

export function LimitFields({ kind, limits = {} }: FieldsProps): VNode {
  return (
    <>
      {Object.entries(limitNames[kind]).map(([limit, text]) => (
        <TextField
          key={limit}
          label={text}
          name={limit}
          type="number"
          min={-1}
          value={limits[limit]?.toString()}
        />
      ))}
      <p class="hint">An empty field or -1 is no limit, and 0 allows none.</p>
    </>
  )
}

/** Sets what differs from the limits before. */
export async function saveLimits(
  { kind, name }: Props,
  before: Limits,
  fields: FormData,
): Promise<void> {
  for (const limit of Object.keys(limitNames[kind])) {
    const text = textIn(fields, limit)
    const path = `${kind}-limits/${pathOf(name, limit)}`
    if (text === (before[limit]?.toString() ?? '')) continue
    if (text === '') await change('DELETE', path)
    else await (limit in before ? replace : add)(path, { value: Number(text) })
  }
}
