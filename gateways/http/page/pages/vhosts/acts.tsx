// What one can do to a virtual host as a whole.

import type { VNode } from 'preact'
import { pathOf, request } from '../../api/client.ts'
import { replace } from '../../api/conditions.ts'
import { change, remove, useLive } from '../../api/live.ts'
import type { Page } from '../../api/types.ts'
import { go, link } from '../../app/router.ts'
import { chooseVhost, chosenVhost } from '../../app/vhosts.ts'
import { Current } from '../../parts/current.tsx'
import { ConfirmForm, DialogButton } from '../../parts/dialog.tsx'
import { useAct } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { counted } from '../../parts/numbers.ts'
import type { VhostEntry } from './types.ts'
import { VhostForm } from './vhost-form.tsx'

interface Props {
  readonly vhost: VhostEntry
  readonly path: string
}

export function VhostActs({ path, vhost }: Props): VNode {
  const { error, isBusy, run } = useAct()
  const { name, protected_from_deletion: isProtected, tracing } = vhost
  const trace = async (): Promise<unknown> => {
    // A PUT sets these too, and those on the page may be old.
    const { description, tags } = await request<VhostEntry>('GET', path)
    return replace(path, { description, tags, tracing: !tracing })
  }
  const protect = (): Promise<unknown> =>
    change(isProtected ? 'DELETE' : 'POST', `vhosts/${pathOf(name)}/deletion/protection`)
  return (
    <>
      <ErrorNotice error={error} />
      <DialogButton label="Change" title={`Change ${name}`}>
        {(close) => (
          <Current<VhostEntry> path={path}>
            {(now) => <VhostForm vhost={now} onDone={close} />}
          </Current>
        )}
      </DialogButton>
      <button
        type="button"
        class="button"
        disabled={isBusy}
        title="Copies of all messages go to the exchange amq.rabbitmq.trace, which costs speed"
        onClick={() => void run(trace)}
      >
        {tracing ? 'Stop tracing' : 'Trace messages'}
      </button>
      <button type="button" class="button" disabled={isBusy} onClick={() => void run(protect)}>
        {isProtected ? 'Allow deletion' : 'Protect from deletion'}
      </button>
      {!isProtected && (
        <DialogButton label="Delete" title={`Delete the virtual host ${name}?`} tone="bad">
          {() => (
            <Current<VhostEntry> path={path}>
              {(now) => <DeleteForm vhost={now} path={path} />}
            </Current>
          )}
        </DialogButton>
      )}
    </>
  )
}

function DeleteForm({ path, vhost }: Props): VNode {
  const { mark, messages = 0, name } = vhost
  const removeVhost = async (): Promise<void> => {
    await remove(`${path}?mark=${mark}`)
    if (chosenVhost.value === name) chooseVhost('')
    say(`${name} was deleted.`)
    go(link('vhosts'))
  }
  return (
    <ConfirmForm verb="Delete" typed={name} act={removeVhost}>
      <p>
        Everything in <Name text={name} /> will be lost: <QueueCount vhost={name} /> with{' '}
        {counted(messages, 'message')}, exchanges, policies and permissions. Who is connected there
        will be cut off.
      </p>
    </ConfirmForm>
  )
}

function QueueCount({ vhost }: { readonly vhost: string }): VNode {
  const { data } = useLive<Page<unknown>>(`queues/${pathOf(vhost)}?page=1&page_size=1&columns=name`)
  return <>{data === undefined ? 'all queues' : counted(data.total_count, 'queue')}</>
}
