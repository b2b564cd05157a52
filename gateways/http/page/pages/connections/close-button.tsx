// Closes a connection. The client is told why, if its protocol can.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { session } from '../../api/client.ts'
import { remove } from '../../api/live.ts'
import type { Connection } from '../../api/types.ts'
import { go, link } from '../../app/router.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form, TextField, textIn } from '../../parts/form.tsx'
import { say } from '../../parts/notice.tsx'

interface Props {
  readonly connection: Connection
  readonly path: string
}

export function CloseButton({ connection, path }: Props): VNode | null {
  const { connected_at: connectedAt, name, user, user_provided_name: called = name } = connection
  const isTold = connection.is_told_close_reason ?? true
  // Users may close their own.
  if (user !== session.value?.user.name && !may('administrator')) return null
  const close = async (fields: FormData): Promise<void> => {
    const reason = textIn(fields, 'reason')
    await remove(
      `${path}?connected_at=${connectedAt}`,
      reason === '' ? {} : { 'x-reason': headerOf(reason) },
    )
    say(`The connection ${called} was closed.`)
    go(link('connections'))
  }
  return (
    <DialogButton label="Close" title={`Close the connection ${called}?`} tone="bad">
      {() => (
        <Form verb="Close the connection" tone="bad" act={close}>
          <p>
            Messages that the client has not acknowledged go back to their queues. Most clients
            connect again by themselves.
          </p>
          {connection.mqtt_session !== undefined && (
            <p>
              If the client has a will, that is published. A session that ends with its connection
              loses its messages.
            </p>
          )}
          <TextField
            label="Reason"
            name="reason"
            hint={
              isTold
                ? 'The client is told it, and may log it.'
                : 'For the broker’s log. This client cannot be told a reason.'
            }
          />
        </Form>
      )}
    </DialogButton>
  )
}

/** Headers are bytes, of which browsers take only one for a character. */
function headerOf(text: string): string {
  return String.fromCharCode(...new TextEncoder().encode(text))
}
