// How far the job of a queue has come, and what became of it.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { request } from '../../api/client.ts'
import { change, refresh } from '../../api/live.ts'
import { useAct } from '../../parts/form.tsx'
import { ErrorNotice } from '../../parts/notice.tsx'
import { counted } from '../../parts/numbers.ts'
import { departures } from './browsing.ts'

interface Progress {
  /** Missing if the broker knows of no job. */
  readonly action?: 'redrive' | 'move' | 'delete' | 'replay'
  readonly running: boolean
  readonly stopped?: boolean
  readonly moved: number
  readonly skipped: number
  readonly skipped_because?: readonly { readonly count: number; readonly text: string }[]
  readonly ended_because?: { readonly text: string }
  readonly left: number
  readonly next: number
}

interface Props {
  readonly path: string
  /** How many jobs were begun here. */
  readonly started: number
}

const lookMs = 500

export function JobProgress({ path, started }: Props): VNode | null {
  const [progress, setProgress] = useState<Progress>()
  const looking = useAct()
  const stopping = useAct()
  useEffect(() => {
    let isShown = true
    let isRunning = started > 0
    const ask = async (): Promise<void> => {
      const found = await request<Progress>('GET', `${path}/redrive`)
      // What became of a job that ended before somebody came here is old news.
      if (!isShown || !(isRunning || found.running)) return
      setProgress((last) =>
        found.action === undefined && last?.action === 'replay' ? forgotten(last) : found,
      )
      isRunning = found.running
      if (isRunning) return
      departures.value++
      void refresh()
    }
    const look = async (): Promise<void> => {
      if (isShown) await looking.run(ask)
      if (isShown && isRunning) setTimeout(look, lookMs)
    }
    setProgress(undefined)
    void look()
    return () => {
      isShown = false
    }
  }, [path, started])
  if (progress === undefined) return <ErrorNotice error={looking.error} />
  return (
    <div class="notice job" role="status">
      <span>{textOf(progress, started > 0)}</span>
      {progress.running && (
        <button
          type="button"
          class="button small"
          disabled={stopping.isBusy}
          onClick={() => void stopping.run(() => change('DELETE', `${path}/redrive`))}
        >
          Stop
        </button>
      )}
      <ErrorNotice error={stopping.error ?? looking.error} />
    </div>
  )
}

/** The broker knows no more of a replay, so the page tells the last that it has heard. */
function forgotten(last: Progress): Progress {
  const text = 'the broker has restarted or changed its leader'
  return { ...last, running: false, ended_because: { text } }
}

function replayText(progress: Progress): string {
  const { ended_because: cause, left, moved, next, skipped_because: reasons = [] } = progress
  const done = `${counted(moved, 'message')} replayed`
  if (progress.running) return `Under way: ${done}, ${counted(left, 'message')} left.`
  const why = reasons.map(
    ({ count, text }) => ` ${counted(count, 'message')} left out because ${text}.`,
  )
  const how = cause ? `Ended early, because ${cause.text}` : progress.stopped ? 'Stopped' : 'Done'
  const rest =
    left > 0 ? ` The rest of the range is from offset ${next} to ${next + left - 1}.` : ''
  return `${how}: ${done}.${why.join('')}${rest}`
}

/** `isCounted`: the job was told how many messages there are. A script's search is not, so its `left` is a bound. */
function textOf(progress: Progress, isCounted: boolean): string {
  const { action, left, moved, running, skipped, skipped_because: reasons = [], stopped } = progress
  if (action === undefined)
    return 'Interrupted: the broker has restarted or changed its leader. Messages that the job had not reached are still here.'
  if (action === 'replay') return replayText(progress)
  const parts = [
    `${counted(moved, 'message')} ${action === 'delete' ? 'deleted' : 'moved'}`,
    ...(skipped > 0 ? [`${counted(skipped, 'message')} stayed`] : []),
  ].join(', ')
  const rest = counted(left, 'message')
  if (running) return `Under way: ${parts}, ${rest} left.`
  const why = reasons.map(
    ({ count, text }) => ` ${counted(count, 'message')} stayed because ${text}.`,
  )
  if (stopped) return `Stopped: ${parts}, ${rest} not reached.${why.join('')}`
  const gone = isCounted && left > 0 ? ` ${rest} no longer waited for a consumer.` : ''
  return `Done: ${parts}.${why.join('')}${gone}`
}
