// The dialog that makes a named consumer go on at another place in its stream.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { change, useLive } from '../../api/live.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { count, counted } from '../../parts/numbers.ts'
import type { Place } from './place-fields.tsx'
import { PlaceFields } from './place-fields.tsx'
import type { StoredOffset, StreamOffsets, StreamPage } from './types.ts'

interface Props {
  readonly path: string
  readonly stream: StreamOffsets
  readonly stored: StoredOffset
}

export function ResetButton(props: Props): VNode {
  return (
    <DialogButton label="Reset" title={`Reset the offset of ${props.stored.name}?`}>
      {(close) => <ResetForm {...props} close={close} />}
    </DialogButton>
  )
}

function ResetForm(props: Props & { close(): void }): VNode {
  // The dialog keeps to what it has shown when it opened, and the broker refuses the reset if that has changed.
  const [{ path, stored, stream }] = useState(props)
  const [place, choose] = useState<Place>({ kind: 'offset' })
  const [first, end] = [stream.first_offset ?? 0, (stream.last_offset ?? -1) + 1]
  const isByTime = place.kind === 'time' && place.value !== undefined
  const atTime = useLive<StreamPage>(
    isByTime ? `${path}/peek?since=${place.value}&count=1&truncate=0` : undefined,
    3600,
  )
  const time = atTime.data && Math.min(atTime.data.items[0]?.offset ?? end, end)
  const next = { first, end, offset: place.value, time }[place.kind]
  const isValid = next !== undefined && next >= first && next <= end
  const reset = async (): Promise<void> => {
    const { name, next_offset: expected } = stored
    const body = { name, next_offset: next, expected, stream_id: stream.stream_id }
    await change('POST', `${path}/reset-offset`, body)
    say(`${name} goes on at offset ${count(next)}.`)
    props.close()
  }
  return (
    <Form verb="Reset the offset" tone="bad" isDisabled={!isValid} act={reset}>
      <p>
        <Name text={stored.name} /> would now go on at offset {count(stored.next_offset)}. It can go
        on at {count(first)} to {count(end)}.
      </p>
      {props.stored.in_use && (
        <p class="notice">Stop the consumer first: it would store its own offset again.</p>
      )}
      <PlaceFields
        first="The oldest message"
        label="Go on at"
        end="The end"
        place={place}
        choose={choose}
      />
      <ErrorNotice error={atTime.error} />
      {isValid && (
        <div class="lost">
          <p>
            It will go on at offset {count(next)}, and{' '}
            {effectOf(next - Math.min(end, Math.max(first, stored.next_offset)))}.
          </p>
          {next === 0 && (
            <p>
              No offset lies before 0, so the stored one is removed. A consumer that asks for a
              certain offset or time, or uses the stream protocol, then begins where its program
              says.
            </p>
          )}
        </div>
      )}
    </Form>
  )
}

function effectOf(distance: number): string {
  if (distance === 0) return 'gets the same messages as before'
  return distance > 0
    ? `skips ${counted(distance, 'message')}`
    : `gets ${counted(-distance, 'message')} again`
}
