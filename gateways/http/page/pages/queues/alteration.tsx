// Changes the arguments of a queue, after showing what that would do, and tells what is left of earlier changes.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { request } from '../../api/client.ts'
import { change } from '../../api/live.ts'
import type { Arguments, Queue } from '../../api/types.ts'
import { ArgumentList, ArgumentsField, argumentsIn } from '../../parts/arguments.tsx'
import { ConfirmButton, ConfirmForm, DialogButton } from '../../parts/dialog.tsx'
import { Form, SelectField, textIn } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { say } from '../../parts/notice.tsx'
import { nameToType } from './counts.ts'
import { knownArguments, types } from './new-queue.tsx'

interface Props {
  readonly queue: Queue
  readonly path: string
}

interface Preview {
  readonly arguments: Arguments
  readonly messages_dropped: number
  readonly notes: readonly string[]
}

interface Previewed {
  readonly body: { readonly arguments: Arguments }
  readonly preview: Preview
}

export function AlterButton(props: Props): VNode {
  return (
    <DialogButton label="Change" title={`Change ${props.queue.name}`}>
      {(close) => <AlterForm {...props} close={close} />}
    </DialogButton>
  )
}

function AlterForm({ close, path, queue: live }: Props & { close(): void }): VNode {
  // Only what was changed in the form is sent, so what others change meanwhile stays.
  const [queue] = useState(live)
  const [previewed, setPreviewed] = useState<Previewed>()
  const shown = Object.fromEntries(
    Object.entries(queue.arguments).filter(
      ([name, value]) => name !== 'x-queue-type' && value !== null,
    ),
  )
  const look = async (fields: FormData): Promise<void> => {
    const type = textIn(fields, 'type') || queue.type
    const wanted = { ...argumentsIn(fields, 'arguments'), 'x-queue-type': type }
    const body = { arguments: changesBetween({ ...shown, 'x-queue-type': queue.type }, wanted) }
    if (Object.keys(body.arguments).length === 0) throw new Error('Nothing differs from the queue.')
    setPreviewed({ body, preview: await request('PATCH', `${path}?preview=true`, body) })
  }
  const alter = async (): Promise<void> => {
    await change('PATCH', path, previewed?.body)
    say(`${queue.name} was changed.`)
    close()
  }
  return (
    <>
      <div hidden={previewed !== undefined}>
        <Form verb="Preview" act={look}>
          {queue.type !== 'stream' && (
            <SelectField
              label="Type"
              name="type"
              value={queue.type}
              options={types.filter(([type]) => type !== 'stream')}
            />
          )}
          <ArgumentsField name="arguments" known={knownArguments} values={shown} />
        </Form>
      </div>
      {previewed && (
        <>
          <PreviewForm name={queue.name} preview={previewed.preview} act={alter} />
          <div>
            <button type="button" class="button" onClick={() => setPreviewed(undefined)}>
              Back
            </button>
          </div>
        </>
      )}
    </>
  )
}

/** As the API takes them: `null` removes an argument. */
function changesBetween(now: Arguments, wanted: Arguments): Arguments {
  const names = Object.keys({ ...now, ...wanted }).filter(
    (name) => JSON.stringify(now[name]) !== JSON.stringify(wanted[name]),
  )
  return Object.fromEntries(names.map((name) => [name, wanted[name] ?? null]))
}

interface PreviewProps {
  readonly name: string
  readonly preview: Preview
  act(): Promise<void>
}

function PreviewForm({ act, name, preview }: PreviewProps): VNode {
  const { messages_dropped: dropped, notes } = preview
  const effects = (
    <div class="form">
      <ArgumentList values={preview.arguments} />
      {dropped === 0 && <p>No message is dropped, and clients stay connected.</p>}
      {notes.map((note) => (
        <p key={note}>
          <Name text={note} />
        </p>
      ))}
    </div>
  )
  return dropped === 0 ? (
    <Form verb="Change the queue" act={act}>
      {effects}
    </Form>
  ) : (
    <ConfirmForm verb="Change the queue" typed={nameToType(name, dropped)} act={act}>
      {effects}
    </ConfirmForm>
  )
}

export function AlterationNotices({ path, queue }: Props): VNode {
  const { earlier_arguments: earlier, permissions, sorting } = queue
  return (
    <>
      {sorting && (
        <p class="notice alteration">The waiting messages are being sorted by their priorities.</p>
      )}
      {earlier && (
        <div class="notice alteration">
          <p>Applications that declare this queue with its earlier arguments are let in:</p>
          <ul>
            {earlier
              .map((table) => JSON.stringify(table))
              .map((text) => (
                <li key={text}>
                  <code>
                    <Name text={text} />
                  </code>
                </li>
              ))}
          </ul>
          {permissions?.configure && (
            <ConfirmButton
              verb="Forget them"
              question="Forget the earlier arguments?"
              act={() => change('DELETE', `${path}/earlier-arguments`)}
            >
              <p>
                An application that still declares them is refused the next time that it does so.
              </p>
            </ConfirmButton>
          )}
        </div>
      )}
    </>
  )
}
