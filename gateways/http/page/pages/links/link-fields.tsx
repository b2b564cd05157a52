// The fields of a link's form. Each has a key of the definition for its name, and begins with that key's value.

import type { ComponentChildren, ComponentProps, VNode } from 'preact'
import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { Arguments } from '../../api/types.ts'
import { CheckField, SelectField, TextArea, TextField } from '../../parts/form.tsx'

/** The definition that is changed; undefined for a new link. */
export const Edited = createContext<Arguments | undefined>(undefined)

/** A name begins with the type of its value, unless that is text. */
const readers: Readonly<Record<string, (text: string) => unknown>> = {
  number: Number,
  lines: (text) => text.match(/\S.*/g) ?? [],
  uris: (text) => {
    const uris = text.trim().split(/\s+(?=\w+:\/\/)/)
    return uris.length === 1 ? uris[0] : uris
  },
}

/** The key that a field is about, and its value; undefined if the field is empty. */
export function entryOf(name: string, text: string): readonly [string, unknown] {
  const [, type = '', key = name] = /^(\w+):(.*)/.exec(name) ?? []
  if (type === 'flag') return [key, text !== '']
  return [key, text === '' ? undefined : (readers[type] ?? String)(text)]
}

function useText(key: string, separator = ' '): string {
  const edited = useContext(Edited) ?? {}
  // Some keys of shovels can also be written without their side.
  return [edited[key] ?? edited[key.replace(/^(src|dest)-/, '')] ?? []].flat().join(separator)
}

type TextProps = ComponentProps<typeof TextField>

export function KeyField(props: TextProps): VNode {
  return <TextField {...props} value={useText(props.name)} />
}

/** Several have spaces between them. */
export function UrisField({ hint = '', ...props }: TextProps): VNode {
  const value = useText(props.name)
  const kept = value.includes('********') ? ' Leave ******** as it is to keep the secret.' : ''
  return <TextField {...props} name={`uris:${props.name}`} value={value} hint={hint + kept} />
}

export function NumberField(props: TextProps): VNode {
  const value = useText(props.name)
  return <TextField {...props} name={`number:${props.name}`} value={value} type="number" min={0} />
}

export function LinesField(props: ComponentProps<typeof TextArea>): VNode {
  return <TextArea {...props} name={`lines:${props.name}`} value={useText(props.name, '\n')} />
}

export function FlagField(props: ComponentProps<typeof CheckField>): VNode {
  const isChecked = useText(props.name) === 'true'
  return <CheckField {...props} name={`flag:${props.name}`} isChecked={isChecked} />
}

/** The first option is the default. A value that no option has becomes one more. */
export function ChoiceField({ options, ...props }: ComponentProps<typeof SelectField>): VNode {
  const value = useText(props.name)
  const isOffered = value === '' || options.some(([each]) => each === value)
  const all = isOffered ? options : [...options, [value, value] as const]
  return <SelectField {...props} options={all} value={value} />
}

const ackModes = [
  ['on-confirm', 'On confirm: nothing is lost'],
  ['on-publish', 'On publish: a failure can lose messages'],
  ['no-ack', 'No ack: fastest, and a failure loses messages'],
] as const

/** What few people change, of shovels and upstreams. */
export function MoreOptions({
  children,
  prefetch,
}: {
  readonly children: ComponentChildren
  readonly prefetch: string
}): VNode {
  return (
    <details class="more">
      <summary>More options</summary>
      <div class="form">
        <ChoiceField label="Acknowledgement mode" name="ack-mode" options={ackModes} />
        <NumberField
          label="Prefetch count"
          name={prefetch}
          hint="Messages on their way at a time."
        />
        <NumberField
          label="Reconnect delay"
          name="reconnect-delay"
          hint="In seconds; 5 if empty."
        />
        {children}
      </div>
    </details>
  )
}
