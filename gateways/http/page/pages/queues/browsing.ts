// Looks at the waiting messages of a queue, page by page. The broker searches them in steps, each of which is a
// request.

import { signal } from '@preact/signals'
import { useEffect, useRef, useState } from 'preact/hooks'
import { request } from '../../api/client.ts'
import type { ReadMessage } from '../../api/types.ts'
import { useAct } from '../../parts/form.tsx'

/** An answer of `peek`. */
interface Step {
  readonly items: readonly ReadMessage[]
  readonly next?: number
  readonly mark: string
  readonly messages_ready: number
  readonly scanned?: number
  readonly matches?: number
}

export interface Shown {
  /** Empty: all messages are shown. */
  readonly search: string
  readonly items: readonly ReadMessage[]
  /** Where further items begin; undefined: there are none. */
  readonly next: number | undefined
  /** Stands for the messages that waited at the first step. Later steps keep to these. */
  readonly mark: string
  readonly total: number
  readonly scanned: number
  readonly matches: number
  /** Whether the search has been through all messages. */
  readonly isComplete: boolean
}

export interface Browsing {
  readonly shown: Shown | undefined
  readonly error: Error | undefined
  readonly isBusy: boolean
  look(search: string): void
  showMore(): void
  stop(): void
}

const pageSize = 20
/** Of each body. */
const shownBytes = 16_384

/** Rises when an act on this page has taken messages out of a queue. */
export const departures = signal(0)

export function useBrowsing(path: string): Browsing {
  const [shown, setShown] = useState<Shown>()
  const [isBusy, setBusy] = useState(false)
  const running = useRef<AbortController>(undefined)
  const { error, run } = useAct()
  const stop = (): void => {
    running.current?.abort()
    setBusy(false)
  }
  const follow = (steps: (signal: AbortSignal) => AsyncIterable<Shown>): void => {
    stop()
    running.current = new AbortController()
    const { signal } = running.current
    setBusy(true)
    void run(async () => {
      try {
        for await (const step of steps(signal)) if (!signal.aborted) setShown(step)
      } catch (thrown) {
        if (!signal.aborted) throw thrown
      } finally {
        if (!signal.aborted) setBusy(false)
      }
    })
  }
  useEffect(() => stop, [path])
  return {
    shown,
    error,
    isBusy,
    stop,
    look: (search) => follow((signal) => firstPage(path, search, signal)),
    showMore: () => shown && follow((signal) => nextPage(path, shown, signal)),
  }
}

/** A search goes on behind its first page, to count the matches. */
async function* firstPage(
  path: string,
  search: string,
  signal: AbortSignal,
): AsyncGenerator<Shown> {
  let shown: Shown | undefined
  let from: number | undefined = 0
  do {
    const count: number = pageSize - (shown?.items.length ?? 0)
    const step: Step = await peek(path, { search, from, count, mark: shown?.mark }, signal)
    from = step.next
    shown = {
      search,
      items: [...(shown?.items ?? []), ...step.items],
      next: count > 0 ? from : shown?.next,
      mark: step.mark,
      total: step.messages_ready,
      scanned: (shown?.scanned ?? 0) + (step.scanned ?? 0),
      matches: (shown?.matches ?? 0) + (step.matches ?? 0),
      isComplete: from === undefined,
    }
    yield shown
  } while (search !== '' && from !== undefined)
}

async function* nextPage(path: string, before: Shown, signal: AbortSignal): AsyncGenerator<Shown> {
  const { mark, search } = before
  let { items, next } = before
  do {
    const count = before.items.length + pageSize - items.length
    const step = await peek(path, { search, from: next ?? 0, count, mark }, signal)
    items = [...items, ...step.items]
    next = step.next
    yield { ...before, items, next }
  } while (search !== '' && next !== undefined && items.length < before.items.length + pageSize)
}

interface Asked {
  readonly search: string
  readonly from: number
  readonly count: number
  readonly mark: string | undefined
}

function peek(path: string, asked: Asked, signal: AbortSignal): Promise<Step> {
  const given = Object.entries({ ...asked, truncate: shownBytes })
  const query = new URLSearchParams(
    given.flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])),
  )
  return request('GET', `${path}/peek?${query}`, undefined, signal)
}
