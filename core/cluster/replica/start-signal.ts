// A broker's threads are started while their node still follows, so that a takeover does not wait for that.
// They must not use the files yet, and sleep on this signal until the node leads. Meanwhile they may be told to
// preload the topology (see preload-channel.ts).

import type { Handover } from '../../store/files/thread-storage.ts'

const Word = {
  phase: 0,
  /** How many threads have begun to wait. */
  waiters: 1,
  /** See Handover. */
  gateways: 2,
  /** It stays 1 when the node leads, so that a thread which wakes late does as the others. */
  hasPreloaded: 3,
  preloadedShards: 4,
  mails: 5,
  /** See Handover. */
  isRestart: 6,
} as const
/** In the last two the node leads, and they say how the last broker has ended. */
const [waiting, preloading, crashed, stopped] = [0, 1, 2, 3]

export class StartSignal {
  readonly memory: SharedArrayBuffer
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(4 * Object.keys(Word).length)) {
    this.memory = memory
    this.words = new Int32Array(memory)
  }

  get waiters(): number {
    return Atomics.load(this.words, Word.waiters)
  }

  private get phase(): number {
    return Atomics.load(this.words, Word.phase)
  }

  wait(): Handover {
    this.awaitPreloading()
    while (this.phase === preloading) Atomics.wait(this.words, Word.phase, preloading)
    const gateways = Atomics.load(this.words, Word.gateways)
    const isRestart = Atomics.load(this.words, Word.isRestart) === 1
    return { stoppedCleanly: this.phase === stopped, gateways, isRestart }
  }

  give({ stoppedCleanly, gateways, isRestart }: Handover): void {
    Atomics.store(this.words, Word.isRestart, isRestart ? 1 : 0)
    Atomics.store(this.words, Word.gateways, gateways)
    this.enter(stoppedCleanly ? stopped : crashed)
  }

  /** For the thread that calls `give`, once all others wait. It does nothing if the node leads already. */
  beginPreloading(): void {
    if (this.phase !== waiting) return
    Atomics.store(this.words, Word.hasPreloaded, 1)
    this.enter(preloading)
  }

  /** Returns false if the node leads without it. */
  awaitPreloading(): boolean {
    if (this.phase === waiting) Atomics.add(this.words, Word.waiters, 1)
    while (this.phase === waiting) Atomics.wait(this.words, Word.phase, waiting)
    return Atomics.load(this.words, Word.hasPreloaded) === 1
  }

  get isGiven(): boolean {
    return this.phase > preloading
  }

  isGivenWithin(ms: number): boolean {
    Atomics.wait(this.words, Word.phase, preloading, ms)
    return this.isGiven
  }

  /** How many shards have all that was declared when the preloading began. */
  get preloadedShards(): number {
    return Atomics.load(this.words, Word.preloadedShards)
  }

  onShardPreloaded(): void {
    Atomics.add(this.words, Word.preloadedShards, 1)
  }

  onMailPosted(): void {
    Atomics.add(this.words, Word.mails, 1)
    Atomics.notify(this.words, Word.mails)
  }

  /** Calls `take` now and after each `onMailPosted`, until it returns something. */
  awaitMail<Mail>(take: () => Mail | undefined): Mail {
    for (;;) {
      const posted = Atomics.load(this.words, Word.mails)
      const mail = take()
      if (mail !== undefined) return mail
      Atomics.wait(this.words, Word.mails, posted)
    }
  }

  private enter(phase: number): void {
    Atomics.store(this.words, Word.phase, phase)
    Atomics.notify(this.words, Word.phase)
  }
}
