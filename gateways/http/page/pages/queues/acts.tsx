// What one can do to a queue as a whole.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { change, remove } from '../../api/live.ts'
import type { Queue } from '../../api/types.ts'
import { go, link } from '../../app/router.ts'
import { useDependants } from '../../parts/dependants.tsx'
import { ConfirmForm, DialogButton } from '../../parts/dialog.tsx'
import { FollowLink } from '../../parts/follow-link.tsx'
import { useAct } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { counted } from '../../parts/numbers.ts'
import { AlterButton } from './alteration.tsx'
import { departures } from './browsing.ts'
import { nameToType, useCounts } from './counts.ts'

interface Props {
  readonly queue: Queue
  readonly path: string
}

export function QueueActs({ path, queue }: Props): VNode {
  const { name, permissions, type, vhost } = queue
  return (
    <>
      <FollowLink kind="queue" vhost={vhost} name={name} />
      {permissions?.configure && !queue.exclusive && <AlterButton path={path} queue={queue} />}
      {type !== 'stream' && permissions?.configure && <PauseButton path={path} queue={queue} />}
      {type !== 'stream' && permissions?.read && (
        <DialogButton label="Purge" title={`Purge ${name}?`} tone="bad">
          {(close) => <PurgeForm path={path} queue={queue} close={close} />}
        </DialogButton>
      )}
      {permissions?.configure && (
        <DialogButton label="Delete" title={`Delete ${name}?`} tone="bad">
          {() => <DeleteForm path={path} queue={queue} />}
        </DialogButton>
      )}
    </>
  )
}

function PurgeForm({ close, path, queue: { name } }: Props & { close(): void }): VNode {
  const { counts, error, guard } = useCounts(path)
  if (counts === undefined) return <ErrorNotice error={error} />
  const { mark, messages_ready: ready } = counts
  const purge = async (): Promise<void> => {
    const { messages } = await change<{ readonly messages: number }>(
      'DELETE',
      `${path}/contents?mark=${mark}`,
    )
    say(`${name} was purged of ${counted(messages, 'message')}.`)
    departures.value++
    close()
  }
  return (
    <ConfirmForm verb="Purge" typed={nameToType(name, ready)} act={() => guard(purge)}>
      <p>
        {counted(ready, 'ready message')} will be lost. Those that consumers hold stay, and so do
        those that come from now on.
      </p>
    </ConfirmForm>
  )
}

function DeleteForm({ path, queue: { name } }: Props): VNode {
  const { counts, error, guard } = useCounts(path)
  const [withLater, setWithLater] = useState(false)
  const dependants = useDependants(path)
  if (counts === undefined || dependants === undefined) return <ErrorNotice error={error} />
  const { consumers, mark } = counts
  const messages = counts.messages_ready + counts.messages_unacknowledged
  const removeQueue = async (): Promise<void> => {
    await remove(`${path}?mark=${mark}&with-later=${withLater}`)
    say(`${name} was deleted.`)
    go(link('queues'))
  }
  return (
    <ConfirmForm verb="Delete" typed={nameToType(name, messages)} act={() => guard(removeQueue)}>
      <p>
        The queue <Name text={name} />, its {counted(messages, 'message')} and its bindings will be
        lost.
        {consumers > 0 && ` ${counted(consumers, 'consumer')} will be cancelled.`}
      </p>
      {dependants}
      <label class="check">
        <input type="checkbox" checked={withLater} onChange={() => setWithLater(!withLater)} />
        Also delete messages that come from now on
      </label>
    </ConfirmForm>
  )
}

function PauseButton({ path, queue }: Props): VNode {
  const { error, isBusy, run } = useAct()
  const isPaused = queue.state === 'paused'
  return (
    <>
      <ErrorNotice error={error} />
      <button
        type="button"
        class="button"
        disabled={isBusy}
        title={isPaused ? 'Give messages to consumers again' : 'Take messages, but give none'}
        onClick={() => void run(() => change('PUT', `${path}/${isPaused ? 'resume' : 'pause'}`))}
      >
        {isPaused ? 'Resume' : 'Pause'}
      </button>
    </>
  )
}
