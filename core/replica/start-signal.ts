// A broker's threads are started while their node still follows, so that a takeover does not wait for that.
// They must not look at the files yet, and sleep on this signal until the node leads.
//
//   [0] 0, or how the last broker has ended   [1] how many threads have begun to wait   [2] Handover.gateways

import type { Handover } from '../store/files/thread-storage.ts'

const [crashed, stopped] = [1, 2]

export class StartSignal {
  readonly memory: SharedArrayBuffer
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(12)) {
    this.memory = memory
    this.words = new Int32Array(memory)
  }

  get waiters(): number {
    return Atomics.load(this.words, 1)
  }

  wait(): Handover {
    Atomics.add(this.words, 1, 1)
    while (Atomics.load(this.words, 0) === 0) Atomics.wait(this.words, 0, 0)
    const stoppedCleanly = Atomics.load(this.words, 0) === stopped
    return { stoppedCleanly, gateways: Atomics.load(this.words, 2) }
  }

  give({ stoppedCleanly, gateways }: Handover): void {
    Atomics.store(this.words, 2, gateways)
    Atomics.store(this.words, 0, stoppedCleanly ? stopped : crashed)
    Atomics.notify(this.words, 0)
  }
}
