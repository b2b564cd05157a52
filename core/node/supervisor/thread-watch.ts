// Notices threads that hang, as in an endless loop or in a call to a disk that does not answer. The process then
// lives on and answers pings, so nobody else would. Probes are counted instead of time, so that a process that was
// frozen as a whole does not blame its threads.

import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { NodeWord } from '../../../shared/bus/link.ts'
import type { Log } from '../../../shared/log.ts'

const probesPerTimeout = 10

export interface ThreadWatchParts {
  readonly timeoutMs: number
  readonly nodeWords: SharedArrayBuffer
  readonly log: Log
  readonly onVitalHung: (thread: string) => void
}

/**
 * Clients cannot be served without a vital thread. The others are only reported, since they may be waiting for a slow
 * disk or for replication, which would take as long on the next leader.
 */
export type Importance = 'vital' | 'background'

interface Watched {
  readonly bell: Doorbell
  readonly importance: Importance
  isHung: boolean
}

export class ThreadWatch {
  private readonly parts: ThreadWatchParts
  private readonly threads: Map<string, Watched> = new Map()
  private timer: NodeJS.Timeout | undefined

  constructor(parts: ThreadWatchParts) {
    this.parts = parts
  }

  add(name: string, bell: SharedArrayBuffer, importance: Importance): void {
    this.threads.set(name, { bell: new Doorbell(bell), importance, isHung: false })
  }

  remove(name: string): void {
    this.threads.delete(name)
  }

  /** To be called when the node serves, since threads do not answer while they recover or stand by. */
  start(): void {
    this.timer = setInterval(() => this.probe(), this.parts.timeoutMs / probesPerTimeout).unref()
  }

  stop(): void {
    clearInterval(this.timer)
  }

  private probe(): void {
    let hungVital = 0
    for (const [name, thread] of this.threads) {
      const wasHung = thread.isHung
      thread.isHung = thread.bell.probe() >= probesPerTimeout
      if (thread.isHung !== wasHung) this.report(name, thread)
      if (thread.isHung && thread.importance === 'vital') hungVital++
    }
    Atomics.store(new Int32Array(this.parts.nodeWords), NodeWord.hungThreads, hungVital)
  }

  private report(name: string, { importance, isHung }: Watched): void {
    const { log, onVitalHung, timeoutMs } = this.parts
    if (!isHung) return log.info(`the thread '${name}' answers again`)
    log.error(`the thread '${name}' has not answered for ${timeoutMs} ms`, { code: 'thread_hung' })
    if (importance === 'vital') onVitalHung(name)
  }
}
