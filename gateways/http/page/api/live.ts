// Live data: what is shown is asked for again every few seconds. However many parts of the page show a
// resource, it is asked for once. Nothing is asked while the tab is hidden or the page is paused.

import type { Signal } from '@preact/signals'
import { signal } from '@preact/signals'
import { useLayoutEffect, useMemo } from 'preact/hooks'
import { parseKeepingLongs } from '../../../../shared/exact-json.ts'
import type { Headers, Method } from './client.ts'
import { noAnswer, RequestError, request, requestText, session } from './client.ts'

export interface Live<T> {
  /** Undefined until the first answer. It stays when a later request fails. */
  readonly data: T | undefined
  /** Why the last request failed. */
  readonly error: RequestError | undefined
}

/** For how long data is kept that nobody shows, so that going back shows it at once. */
const keptMs = 30_000

/** After so long without an answer, the page says that what it shows is old. */
const answerMs = 10_000
/** A long list on a slow line gets so much longer, before it is asked for again. */
const retryMs = 50_000

/** Characters. */
const longText = 500_000

export const paused = signal(false)
const isHidden = signal(document.hidden)

class Poller {
  readonly state: Signal<Live<unknown>> = signal({ data: undefined, error: undefined })
  private readonly path: string
  private readonly periods: number[] = []
  private timer: number | undefined
  private running: AbortController | undefined
  private text = ''

  constructor(path: string) {
    this.path = path
  }

  get isIdle(): boolean {
    return this.periods.length === 0
  }

  /** Returns what ends it. */
  join(periodMs: number): () => void {
    this.periods.push(periodMs)
    if (this.periods.length === 1) void this.ask()
    return () => {
      this.periods.splice(this.periods.indexOf(periodMs), 1)
      if (!this.isIdle) return
      this.stop()
      setTimeout(() => {
        if (this.isIdle && pollers.get(this.path) === this) pollers.delete(this.path)
      }, keptMs)
    }
  }

  async ask(): Promise<void> {
    this.stop()
    if (this.isIdle || session.value === undefined) return
    const running = new AbortController()
    this.running = running
    this.timer = setTimeout(() => {
      const error = noAnswer()
      this.state.value = { data: this.state.value.data, error }
      this.timer = setTimeout(() => void this.ask(), retryMs)
    }, answerMs)
    try {
      const text = await requestText('GET', this.path, undefined, running.signal)
      if (running.signal.aborted) return
      const { data, error } = this.state.value
      // What has not changed is not drawn again.
      if (text !== this.text || error !== undefined) {
        const next = text === this.text ? data : parseKeepingLongs(text)
        // To parse and draw this much at once would hold up who scrolls or types.
        if (text.length > longText) await new Promise((resolve) => setTimeout(resolve))
        if (running.signal.aborted) return
        this.state.value = { data: next, error: undefined }
        this.text = text
      }
    } catch (error) {
      if (running.signal.aborted) return
      if (!(error instanceof RequestError)) throw error
      // What is gone is not shown as if it were there.
      const data = error.status === 404 ? undefined : this.state.value.data
      this.state.value = { data, error }
    }
    this.running = undefined
    this.askLater()
  }

  askLater(): void {
    clearTimeout(this.timer)
    if (this.isIdle || isResting()) return
    this.timer = setTimeout(() => void this.ask(), Math.min(...this.periods))
  }

  stop(): void {
    clearTimeout(this.timer)
    this.running?.abort()
    this.running = undefined
  }
}

const pollers: Map<string, Poller> = new Map()

function pollerOf(path: string): Poller {
  const poller = pollers.get(path) ?? new Poller(path)
  pollers.set(path, poller)
  return poller
}

/** Whether nothing is to be asked at the moment. */
export function isResting(): boolean {
  return isHidden.value || paused.value
}

/**
 * What is under a path of the API, live. The component is drawn again when it changes. Without a path,
 * nothing is asked.
 */
export function useLive<T>(path: string | undefined, seconds = 5): Live<T> {
  const poller = useMemo(() => (path === undefined ? undefined : pollerOf(path)), [path])
  // A plain effect would wait for the next frame before it asks.
  useLayoutEffect(() => poller?.join(seconds * 1000), [poller, seconds])
  return (poller?.state.value ?? { data: undefined, error: undefined }) as Live<T>
}

/** Asks for everything that is shown, now. */
export async function refresh(): Promise<void> {
  await Promise.all([...pollers.values()].map((poller) => poller.ask()))
}

/** Changes something by the API, then shows what it has become. Throws a RequestError. */
export async function change<T = unknown>(
  method: Exclude<Method, 'GET'>,
  path: string,
  body?: unknown,
  headers?: Headers,
): Promise<T> {
  const answer = await request<T>(method, path, body, undefined, headers)
  void refresh()
  return answer
}

/**
 * Deletes what a page is about: the page has to lead elsewhere. Nothing is asked meanwhile, since any part
 * of the page may show something that goes with it. Throws a RequestError.
 */
export async function remove(path: string, headers?: Headers): Promise<void> {
  for (const poller of pollers.values()) poller.stop()
  try {
    await request('DELETE', path, undefined, undefined, headers)
  } catch (error) {
    void refresh()
    throw error
  }
  for (const poller of pollers.values()) poller.askLater()
}

/** Forgets what another user has seen. */
export function forget(): void {
  for (const poller of pollers.values()) poller.stop()
  pollers.clear()
}

export function setPaused(isPaused: boolean): void {
  paused.value = isPaused
  if (!isPaused) return void refresh()
  // What is shown stays from now on. What has not come yet is still awaited.
  for (const poller of pollers.values()) if (poller.state.value.data !== undefined) poller.stop()
}

document.addEventListener('visibilitychange', () => {
  isHidden.value = document.hidden
  if (!isResting()) void refresh()
})
