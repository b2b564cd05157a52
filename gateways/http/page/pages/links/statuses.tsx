// How the links of one kind do, those that have failed first.

import type { VNode } from 'preact'
import { may } from '../../api/access.ts'
import { change, useLive } from '../../api/live.ts'
import { listPath } from '../../app/vhosts.ts'
import { Badge } from '../../parts/badge.tsx'
import type { Column } from '../../parts/columns.ts'
import { useAct } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { count, duration } from '../../parts/numbers.ts'
import { LinkTable, textColumn } from './link-table.tsx'

/** The API has other names for federation than for the rest: `status` and `error`. */
export interface LinkStatus {
  readonly vhost?: string
  readonly state?: string
  readonly status?: string
  readonly reason?: string
  readonly error?: string
  /** Seconds; null: it does not try again. Only of a link that has failed. */
  readonly next_attempt_in?: number | null
  readonly blocked_status?: string
  readonly timestamp: string
  readonly forwarded: number
  readonly rejected: number
}

interface Props<T> {
  /** The list in the API: `shovels`. */
  readonly noun: string
  /** What stands between the state and the number of messages. */
  readonly columns: readonly Column<T>[]
  readonly empty: string
  nameOf(link: T): string
  /** Its path below `noun/vhost/`. */
  idOf(link: T): string
}

export function LinkStatuses<T extends LinkStatus>({
  columns,
  empty,
  idOf,
  nameOf,
  noun,
}: Props<T>): VNode {
  const { data, error } = useLive<readonly T[]>(listPath(noun), 2)
  const restart: Column<T> = {
    field: '',
    title: 'Restart',
    width: 90,
    show: (link) => (
      <RestartButton name={nameOf(link)} path={`${noun}/vhost/${idOf(link)}/restart`} />
    ),
  }
  return (
    <LinkTable
      title="Status"
      items={data && [...data.filter(reasonOf), ...data.filter((link) => !reasonOf(link))]}
      error={error}
      empty={empty}
      nameOf={nameOf}
      keyOf={(link) => `${link.vhost} ${idOf(link)}`}
      columns={[
        { field: 'state', title: 'State', width: 200, show: (link) => <State link={link} /> },
        ...columns,
        {
          ...textColumn<T>('Forwarded', (link) => [
            count(link.forwarded),
            link.rejected ? `${count(link.rejected)} rejected` : undefined,
          ]),
          isNumber: true,
        },
        ...(may('policymaker') ? [restart] : []),
      ]}
    />
  )
}

function reasonOf({ error, reason }: LinkStatus): string | undefined {
  return reason ?? error
}

function State({ link }: { readonly link: LinkStatus }): VNode {
  const state = link.state ?? link.status
  const word = state === 'running' ? (link.blocked_status ?? state) : state
  const reason = reasonOf(link)
  const whileRunning = word === 'running' ? 'good' : 'warning'
  const otherwise = reason === undefined ? 'quiet' : 'bad'
  return (
    <>
      <Badge
        tone={state === 'running' ? whileRunning : otherwise}
        title={`since ${link.timestamp}`}
      >
        {word}
      </Badge>
      {reason !== undefined && (
        <p class="link-reason">
          <Name text={reason} />
        </p>
      )}
      {link.next_attempt_in !== undefined && (
        <p class="link-reason quiet">{retryText(link.next_attempt_in)}</p>
      )}
    </>
  )
}

function retryText(seconds: number | null): string {
  if (seconds === null) return 'It does not try again until it is changed or restarted.'
  return seconds === 0 ? 'It tries again now.' : `It tries again in ${duration(seconds * 1000)}.`
}

function RestartButton({ name, path }: { readonly name: string; readonly path: string }): VNode {
  const { error, isBusy, run } = useAct()
  const restart = async (): Promise<void> => {
    await change('DELETE', path)
    say(`${name} was restarted.`)
  }
  return (
    <>
      <button type="button" class="button" disabled={isBusy} onClick={() => void run(restart)}>
        Restart
      </button>
      <ErrorNotice error={error} />
    </>
  )
}
