// Keeps a thread from being terminated inside a transaction of LMDB. The package lmdb (3.5.9 and earlier) would
// clean up by taking a lock that the thread still holds. The thread would never end, and neither would the process.

import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'

const key = 'warren.transactionGate'
const busyAt = 0
const closedAt = 1
/** A transaction that takes longer waits for a disk that does not answer. */
const exitWaitMs = 5000

export class TransactionGate {
  private readonly words: Int32Array<SharedArrayBuffer>

  private constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
  }

  /** A new gate for the threads that are started from now on, and for those that they start. */
  static create(): TransactionGate {
    const memory = new SharedArrayBuffer(8)
    setEnvironmentData(key, memory)
    return new TransactionGate(memory)
  }

  /** The gate that this thread has inherited or created, or else a new one. */
  static current(): TransactionGate {
    const memory = getEnvironmentData(key) as SharedArrayBuffer | undefined
    return memory === undefined ? TransactionGate.create() : new TransactionGate(memory)
  }

  /** Runs a transaction. If the gate is closed, the thread waits here for its termination instead. */
  run<T>(transaction: () => T): T {
    Atomics.store(this.words, busyAt, 1)
    try {
      if (Atomics.load(this.words, closedAt) === 0) return transaction()
    } finally {
      Atomics.store(this.words, busyAt, 0)
      Atomics.notify(this.words, busyAt)
    }
    for (;;) Atomics.wait(this.words, closedAt, 1)
  }

  /** Resolves when the threads may be terminated. */
  async close(): Promise<void> {
    Atomics.store(this.words, closedAt, 1)
    await Atomics.waitAsync(this.words, busyAt, 1).value
  }

  /** Closes the gate when this thread exits, which terminates those below it. The result cancels that. */
  closeAtExit(): () => void {
    const close = (): void => {
      Atomics.store(this.words, closedAt, 1)
      const outcome = Atomics.wait(this.words, busyAt, 1, exitWaitMs)
      if (outcome === 'timed-out') process.kill(process.pid, 'SIGKILL')
    }
    process.once('exit', close)
    return () => process.off('exit', close)
  }
}
