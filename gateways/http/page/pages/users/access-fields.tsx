// What a user is to be allowed in a virtual host: one of the usual needs, or patterns.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { useVhosts } from '../../app/vhosts.ts'
import { SelectField, TextField, textIn } from '../../parts/form.tsx'
import { ObjectField } from '../../parts/object-field.tsx'
import { firstVhost, VhostField } from '../../parts/vhost-field.tsx'
import { everything, nothing, patternFor } from './patterns.tsx'
import type { Patterns } from './types.ts'

const needs = [
  ['everything', 'Everything: declare, publish and consume'],
  ['publish', 'Only publish to one exchange'],
  ['consume', 'Only consume from one queue'],
  ['patterns', 'What I say by regular expressions'],
] as const

const none = ['none', 'Nothing yet'] as const
const undecided = ['', 'Choose …'] as const

/** For a new user. */
export function AccessFields(): VNode {
  const vhosts = useVhosts()
  const [need, setNeed] = useState('everything')
  const [chosen, setChosen] = useState<string>()
  const vhost = chosen ?? firstVhost(vhosts)
  return (
    <>
      <SelectField
        label="Permissions"
        name="need"
        value={need}
        options={[...needs, none]}
        onChoice={setNeed}
      />
      {need !== 'none' && <VhostField value={vhost} onChoice={setChosen} />}
      <NeedFields need={need} vhost={vhost} patterns={undefined} />
    </>
  )
}

interface Props {
  readonly vhost: string
  /** What the user may do there now; undefined: nothing. */
  readonly patterns: Patterns | undefined
}

/** For a user who is there. Left as they are, these fields allow nothing more. */
export function ChangedAccessFields({ patterns, vhost }: Props): VNode {
  const [need, setNeed] = useState(patterns === undefined ? '' : 'patterns')
  const options = patterns === undefined ? [undecided, ...needs] : needs
  return (
    <>
      <SelectField
        label="Permissions"
        name="need"
        value={need}
        options={options}
        onChoice={setNeed}
      />
      <NeedFields need={need} vhost={vhost} patterns={patterns} />
    </>
  )
}

function NeedFields({ need, patterns, vhost }: Props & { readonly need: string }): VNode {
  return (
    <>
      {need === 'publish' && (
        <ObjectField
          key={vhost}
          label="Exchange"
          name="object"
          kind="exchange"
          vhost={vhost}
          missing="Somebody else has to declare it: this user may not."
        />
      )}
      {need === 'consume' && (
        <ObjectField
          key={vhost}
          label="Queue"
          name="object"
          kind="queue"
          vhost={vhost}
          missing="Somebody else has to declare it: this user may not."
        />
      )}
      {need === 'patterns' && <PatternFields patterns={patterns} />}
    </>
  )
}

function PatternFields({ patterns }: { readonly patterns: Patterns | undefined }): VNode {
  const { configure = nothing, read = nothing, write = nothing } = patterns ?? {}
  return (
    <>
      <TextField
        label="Configure"
        name="configure"
        value={configure}
        hint="Names of the queues and exchanges that the user may declare and delete."
      />
      <TextField
        label="Write"
        name="write"
        value={write}
        hint="Exchanges to publish to, and queues to bind."
      />
      <TextField
        label="Read"
        name="read"
        value={read}
        hint="Queues to consume from, and exchanges to bind from. .* is everything, ^$ nothing."
      />
    </>
  )
}

/** What was chosen; undefined: nothing is to be allowed. */
export function accessIn(fields: FormData): (Patterns & { readonly vhost: string }) | undefined {
  const [need, vhost] = [textIn(fields, 'need'), textIn(fields, 'vhost')]
  const object = patternFor(textIn(fields, 'object'))
  if (need === '') throw new Error('Choose what the user may do.')
  if (need === 'none') return undefined
  if (need === 'publish') return { vhost, configure: nothing, write: object, read: nothing }
  if (need === 'consume') return { vhost, configure: nothing, write: nothing, read: object }
  if (need === 'everything') {
    return { vhost, configure: everything, write: everything, read: everything }
  }
  const [configure, write, read] = ['configure', 'write', 'read'].map((name) =>
    textIn(fields, name),
  ) as [string, string, string]
  return { vhost, configure, write, read }
}
