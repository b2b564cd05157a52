// What one can do to an exchange as a whole.

import type { VNode } from 'preact'
import { remove } from '../../api/live.ts'
import type { Exchange } from '../../api/types.ts'
import { go, link } from '../../app/router.ts'
import { Current } from '../../parts/current.tsx'
import { useDependants } from '../../parts/dependants.tsx'
import { ConfirmForm, DialogButton } from '../../parts/dialog.tsx'
import { FollowLink } from '../../parts/follow-link.tsx'
import { Name } from '../../parts/name.tsx'
import { say } from '../../parts/notice.tsx'
import { PublishForm } from '../../parts/publish-form.tsx'

interface Props {
  readonly exchange: Exchange
  readonly path: string
}

export function ExchangeActs({ exchange, path }: Props): VNode {
  const { internal, name, permissions, vhost } = exchange
  return (
    <>
      {!internal && permissions?.write && (
        <DialogButton label="Publish a message" tone="accent">
          {(close) => <PublishForm vhost={vhost} exchange={name} onDone={close} />}
        </DialogButton>
      )}
      {name !== '' && <FollowLink kind="exchange" vhost={vhost} name={name} />}
      {/* Every virtual host has these, for good. */}
      {permissions?.configure && name !== '' && !name.startsWith('amq.') && (
        <DialogButton label="Delete" title={`Delete ${name}?`} tone="bad">
          {() => (
            <Current<Marked> path={`${path}?columns=mark`}>
              {({ mark }) => <DeleteForm exchange={exchange} path={path} mark={mark} />}
            </Current>
          )}
        </DialogButton>
      )}
    </>
  )
}

interface Marked {
  /** A deletion with it spares a later exchange of the same name. */
  readonly mark: string
}

function DeleteForm({ exchange: { name }, mark, path }: Props & Marked): VNode | null {
  const dependants = useDependants(path)
  if (dependants === undefined) return null
  const removeExchange = async (): Promise<void> => {
    await remove(`${path}?mark=${mark}`)
    say(`${name} was deleted.`)
    go(link('exchanges'))
  }
  return (
    <ConfirmForm verb="Delete" act={removeExchange}>
      <p>
        The exchange <Name text={name} />, the messages that it delays and its bindings will be
        lost. Programs that publish to it will fail until it is there again.
      </p>
      {dependants}
    </ConfirmForm>
  )
}
