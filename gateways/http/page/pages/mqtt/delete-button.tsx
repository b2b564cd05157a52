// Deletes a session or a retained message. The dialog asks the broker how it is now, shows that, and deletes
// nothing else.

import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { RequestError, request } from '../../api/client.ts'
import { remove } from '../../api/live.ts'
import { go, link } from '../../app/router.ts'
import { DialogButton } from '../../parts/dialog.tsx'
import { Form, useAct } from '../../parts/form.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import type { Deletable } from './types.ts'

interface Props<T> {
  /** `the session of sensor-1` */
  readonly what: string
  readonly verb: string
  readonly path: string
  /** The page that is shown afterwards. */
  readonly list: string
  /** What is lost. */
  children(shown: T): ComponentChildren
  /** What else has to hold, as parameters of the request. */
  conditions?(shown: T, fields: FormData): Record<string, string>
}

export function DeleteButton<T extends Deletable>(props: Props<T>): VNode {
  return (
    <DialogButton label="Delete" title={`Delete ${props.what}?`} tone="bad">
      {() => <DeleteForm {...props} />}
    </DialogButton>
  )
}

function DeleteForm<T extends Deletable>(props: Props<T>): VNode {
  const { children, conditions, list, path, verb, what } = props
  const [shown, setShown] = useState<T>()
  const { error, run } = useAct()
  const look = (): Promise<void> => run(async () => setShown(await request<T>('GET', path)))
  useEffect(() => void look(), [path])
  if (shown === undefined || error !== undefined) return <ErrorNotice error={error} />
  const act = async (fields: FormData): Promise<void> => {
    const query = new URLSearchParams({ version: shown.version, ...conditions?.(shown, fields) })
    try {
      await remove(`${path}?${query}`)
    } catch (thrown) {
      if (thrown instanceof RequestError && thrown.status === 412) await look()
      throw thrown
    }
    say(`Deleted ${what}.`)
    go(link(list))
  }
  return (
    <Form verb={verb} tone="bad" act={act}>
      {children(shown)}
    </Form>
  )
}
