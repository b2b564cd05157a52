// A worker thread as the supervisor sees it. The supervisor sends it mail, and gets its reports and the
// reason why it ended.

import type { MessagePort } from 'node:worker_threads'
import { Worker } from 'node:worker_threads'
import type { ThreadReport } from '../../../shared/bus/mail.ts'
import type { HeapLimits } from './memory-plan.ts'

/** What the supervisor hears from a thread. */
export interface ThreadEvents {
  onReport(report: ThreadReport): void
  /** Called once. `cause` is a stack trace or a sentence; undefined if the thread ended with code 0. */
  onEnd(cause: string | undefined): void
}

export interface Thread {
  post(mail: unknown): void
  /** Ends the thread at once, whatever it is doing. */
  terminate(): void
}

/** A thread that was started before its `workerData` was known, and expects that as its first message. */
export interface EarlyThread {
  readonly url: URL
  readonly worker: Worker
  readonly resourceLimits: HeapLimits
}

let early: EarlyThread | undefined

/** The next call of `startThread` with its URL takes it. */
export function offerEarlyThread(thread: EarlyThread | undefined): void {
  early = thread
}

/** Ends that thread, unless it was taken. */
export function dropEarlyThread(): void {
  void early?.worker.terminate()
  early = undefined
}

/** Starts a thread that runs the file at `url`. `ports` are all message ports inside of `workerData`. */
export function startThread(
  resourceLimits: HeapLimits,
  url: URL,
  name: string,
  workerData: unknown,
  events: ThreadEvents,
  ports: readonly MessagePort[] = [],
): Thread {
  // That thread was started before the settings and the limits of outer control groups were read.
  if (early?.resourceLimits.maxOldGenerationSizeMb !== resourceLimits.maxOldGenerationSizeMb)
    dropEarlyThread()
  const worker =
    takeEarlyThread(url, workerData, ports) ??
    new Worker(url, { name, workerData, resourceLimits, transferList: [...ports] })
  let ended = false
  const end = (cause: string | undefined): void => {
    if (ended) return
    ended = true
    events.onEnd(cause)
  }
  worker.on('message', (report: ThreadReport) => events.onReport(report))
  worker.on('messageerror', (error) => end(describeError(error)))
  worker.on('error', (error) => end(describeError(error)))
  worker.on('exit', (code) => end(code === 0 ? undefined : `exited with code ${code}`))
  return {
    post: (mail) => worker.postMessage(mail),
    terminate: () => void worker.terminate(),
  }
}

function takeEarlyThread(
  url: URL,
  workerData: unknown,
  ports: readonly MessagePort[],
): Worker | undefined {
  if (early?.url.href !== url.href) return undefined
  const { worker } = early
  early = undefined
  const hasEnded = worker.threadId < 0
  if (hasEnded) return undefined
  worker.ref()
  worker.postMessage(workerData, ports)
  return worker
}

function describeError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
