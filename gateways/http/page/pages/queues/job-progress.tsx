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
  readonly action?: 'redrive' | 'move' | 'delete'
  readonly running: boolean
  readonly stopped?: boolean
  readonly moved: number
  readonly skipped: number
  readonly skipped_because?: readonly { readonly count: number; readonly text: string }[]
  readonly left: number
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
      setProgress(found)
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

/** `isCounted`: the job was told how many messages there are. A script's search is not, so its `left` is a bound. */
function textOf(progress: Progress, isCounted: boolean): string {
  const { action, left, moved, running, skipped, skipped_because: reasons = [], stopped } = progress
  if (action === undefined)
    return 'Interrupted: the broker has restarted or changed its leader. Messages that the job had not reached are still here.'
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
