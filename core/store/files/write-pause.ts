// Pauses the threads that write files, each between two commits, so that a backup finds the data directory as
// a crash at that moment would leave it. The words are:
//   [0] phase   [1] threads that have paused   then for each shard: number and used bytes of its current log file

const phaseAt = 0
const pausedAt = 1
const logEndsAt = 2

export const BackupPhase = {
  paused: 0,
  /** The threads write again, but overwrite no file that the backup may have open. */
  copying: 1,
  over: 2,
} as const

/** Where a write-ahead log ends. What lies behind that in its file is overwritten after the pause. */
export interface LogEnd {
  /** 0 if no file is being written. */
  readonly file: number
  readonly bytes: number
}

export function createPauseMemory(shards: number): SharedArrayBuffer {
  return new SharedArrayBuffer((logEndsAt + shards * 2) * 4)
}

export class WritePause {
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
  }

  phase(): number {
    return Atomics.load(this.words, phaseAt)
  }

  enter(phase: number): void {
    Atomics.store(this.words, phaseAt, phase)
    Atomics.notify(this.words, phaseAt)
  }

  /** Blocks the calling thread until the pause has ended. */
  wait(): void {
    Atomics.add(this.words, pausedAt, 1)
    Atomics.wait(this.words, phaseAt, BackupPhase.paused)
  }

  pausedThreads(): number {
    return Atomics.load(this.words, pausedAt)
  }

  setLogEnd(shard: number, { file, bytes }: LogEnd): void {
    this.words.set([file, bytes], logEndsAt + shard * 2)
  }

  logEnd(shard: number): LogEnd {
    const [file = 0, bytes = 0] = this.words.subarray(logEndsAt + shard * 2)
    return { file, bytes }
  }
}
