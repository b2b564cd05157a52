// The fields by which somebody chooses a place in a stream.

import type { VNode } from 'preact'
import { useId } from 'preact/hooks'
import { SelectField, TextField } from '../../parts/form.tsx'

export interface Place {
  readonly kind: 'first' | 'end' | 'offset' | 'time'
  /** The offset, or milliseconds since 1970. Undefined until one is typed. */
  readonly value?: number | undefined
}

interface Props {
  readonly label: string
  /** What the ends of the stream are called. One that is not named is not offered. */
  readonly first?: string
  readonly end?: string
  readonly place: Place
  choose(place: Place): void
}

export function PlaceFields({ choose, end, first, label, place: { kind } }: Props): VNode {
  const id = useId()
  const names = { end, first, offset: 'An offset', time: 'A time' }
  const options = Object.entries(names).filter((each): each is [string, string] => !!each[1])
  const type = (value: number): void => choose({ kind, value: value >= 0 ? value : undefined })
  return (
    <>
      <SelectField
        label={label}
        name="place"
        value={kind}
        options={options}
        onChoice={(chosen) => choose({ kind: chosen as Place['kind'] })}
      />
      {kind === 'offset' && (
        <TextField
          label="Offset"
          name="offset"
          type="number"
          min={0}
          isRequired
          onText={(text) => type(/^\d+$/.test(text) ? Number(text) : Number.NaN)}
        />
      )}
      {kind === 'time' && (
        <div class="field">
          <label for={id}>Time, in your zone</label>
          <input
            id={id}
            type="datetime-local"
            step={1}
            required
            onInput={(event) => type(new Date(event.currentTarget.value).getTime())}
          />
          <p class="hint" />
        </div>
      )}
    </>
  )
}
