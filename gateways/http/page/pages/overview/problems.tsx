// What is wrong now: the first thing that one sees. Each problem has its reason, a link, and what helps.

import type { VNode } from 'preact'
import { may, seesLinks } from '../../api/access.ts'
import { change, useLive } from '../../api/live.ts'
import type { Problem } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import type { Tone } from '../../parts/badge.tsx'
import { Badge } from '../../parts/badge.tsx'
import { ConfirmButton } from '../../parts/dialog.tsx'
import { useAct } from '../../parts/form.tsx'
import { visible } from '../../parts/name.tsx'
import { ErrorNotice, say } from '../../parts/notice.tsx'
import { count, duration } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'

const severities: Readonly<Record<Problem['severity'], readonly [Tone, string]>> = {
  critical: ['bad', 'critical'],
  warning: ['warning', 'warning'],
  info: ['quiet', 'note'],
}

export function Problems(): VNode | null {
  const { data, error } = useLive<readonly Problem[]>('problems')
  if (data === undefined || (data.length === 0 && error !== undefined))
    return <ErrorNotice error={error} />
  if (data.length === 0) {
    return (
      <p class="all-well">
        <Badge tone="good">All is well</Badge> Nothing needs your help now.
      </p>
    )
  }
  return (
    <Section title="What is wrong now" beside={count(data.length)}>
      <ErrorNotice error={error} />
      <ul class="problems">
        {data.map((problem, index) => (
          <li key={keyOf(problem, index)}>
            <ProblemRow problem={problem} />
          </li>
        ))}
      </ul>
    </Section>
  )
}

/** The dialog of a row stays while other rows come and go, but ends when it would do something else. */
function keyOf({ code, object, remedy }: Problem, index: number): string {
  return `${code} ${object.vhost} ${object.name} ${remedy.request?.path ?? index}`
}

function ProblemRow({ problem }: { readonly problem: Problem }): VNode {
  const { client, remedy, severity, since, text } = problem
  const [tone, word] = severities[severity] ?? ['plain', severity]
  const address = addressOf(problem)
  return (
    <>
      <Badge tone={tone}>{word}</Badge>
      <div>
        <p class="problem-text">{visible(text)}</p>
        <p class="quiet">
          {visible(remedy.text)} Seen for {duration(Date.now() - since)}.
        </p>
      </div>
      <div class="acts">
        {remedy.request !== undefined && <RemedyButton problem={problem} />}
        {client !== undefined && (
          <a class="button small" href={link('connections', client.connection)}>
            Look at the client
          </a>
        )}
        {address !== undefined && (
          <a class="button small" href={address}>
            Look at it
          </a>
        )}
      </div>
    </>
  )
}

/** Undefined for a node or the cluster, which this page is about. */
function addressOf({ code, object: { kind, name, type, vhost } }: Problem): string | undefined {
  if (code === 'limit_refusing') return link('limits')
  if (kind === 'migration') return may('administrator') ? link(kind) : undefined
  if (type === 'node' || type === 'cluster') return undefined
  if (type === 'link')
    return seesLinks() ? link(kind === 'federation' ? kind : `${kind}s`) : undefined
  return link(`${type}s`, ...(vhost === undefined || type === 'connection' ? [] : [vhost]), name)
}

/** Does what helps, where that is one request. */
function RemedyButton({ problem }: { readonly problem: Problem }): VNode | null {
  const { error, isBusy, run } = useAct()
  const { request } = problem.remedy
  if (request === undefined) return null
  const { body, label, method, path } = request
  const help = async (): Promise<void> => {
    await change(method, path.replace(/^\/api\//, ''), body)
    say(`Done: ${label}.`)
  }
  if (method === 'DELETE') {
    return (
      <ConfirmButton verb={label} question={`${label}?`} act={help}>
        <p>{visible(problem.text)}</p>
        <p>{visible(problem.remedy.text)}</p>
      </ConfirmButton>
    )
  }
  return (
    <>
      <ErrorNotice error={error} />
      <button
        type="button"
        class="button small accent"
        disabled={isBusy}
        onClick={() => void run(help)}
      >
        {label}
      </button>
    </>
  )
}
