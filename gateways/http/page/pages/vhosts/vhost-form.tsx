// Makes a virtual host, or changes what is said about one.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { add, replace } from '../../api/conditions.ts'
import { go, link } from '../../app/router.ts'
import { Form, SelectField, TextField, textIn } from '../../parts/form.tsx'
import type { VhostEntry } from './types.ts'

const types = [
  ['classic', 'Classic'],
  ['quorum', 'Quorum'],
  ['stream', 'Stream'],
] as const

interface Props {
  /** Undefined: a new one is made. */
  readonly vhost?: VhostEntry
  onDone(): void
}

export function VhostForm({ onDone, vhost }: Props): VNode {
  const save = async (fields: FormData): Promise<void> => {
    const name = vhost?.name ?? textIn(fields, 'name')
    const put = vhost === undefined ? add : replace
    await put(`vhosts/${pathOf(name)}`, {
      description: textIn(fields, 'description'),
      tags: textIn(fields, 'tags'),
      default_queue_type: textIn(fields, 'default_queue_type'),
    })
    onDone()
    if (vhost === undefined) go(link('vhosts', name))
  }
  return (
    <Form verb={vhost === undefined ? 'Add the virtual host' : 'Save'} act={save}>
      {vhost === undefined && <TextField label="Name" name="name" isRequired />}
      <TextField label="Description" name="description" value={vhost?.description} />
      <TextField
        label="Tags"
        name="tags"
        value={vhost?.tags.join(', ')}
        hint="Words of your own, with commas between them."
      />
      <SelectField
        label="Default queue type"
        name="default_queue_type"
        value={vhost?.default_queue_type ?? 'classic'}
        options={types}
        hint="What queues become whose program names no type."
      />
    </Form>
  )
}
