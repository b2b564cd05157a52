// Every thread has one doorbell. Whoever writes to one of its rings rings it, so that the thread
// wakes up if it sleeps. The words are:
//   [0] how often it was rung   [1] 1 while its thread sleeps   [2] 1 when there is mail (see mail.ts)
//   [3] how many probes its thread has not answered

const count = 0
const sleeping = 1
const mail = 2
const probes = 3

/** Shared memory of one doorbell. */
export function createDoorbell(): SharedArrayBuffer {
  return new SharedArrayBuffer(16)
}

/** Lets a thread sleep, and others wake it. No ring is lost, even one that comes as it falls asleep. */
export class Doorbell {
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
  }

  /** Wakes the thread. To be called after something was published to one of its rings. */
  ring(): void {
    Atomics.add(this.words, count, 1)
    if (Atomics.load(this.words, sleeping) === 1) Atomics.notify(this.words, count)
  }

  /** Wakes the thread to read its mail. The main thread calls it after posting a message. */
  ringMail(): void {
    Atomics.store(this.words, mail, 1)
    this.ring()
  }

  /** Whether mail has come since the last call. */
  takeMail(): boolean {
    return Atomics.load(this.words, mail) === 1 && Atomics.exchange(this.words, mail, 0) === 1
  }

  /** Wakes the thread, which answers by calling `seen`. Returns how many earlier probes it has not answered. */
  probe(): number {
    const unanswered = Atomics.add(this.words, probes, 1)
    this.ring()
    return unanswered
  }

  /** A number to pass to `sleep`. Ask for it before looking into the rings: then no ring is missed. */
  seen(): number {
    const seen = Atomics.load(this.words, count)
    if (this.words[probes] !== 0) Atomics.store(this.words, probes, 0)
    return seen
  }

  /** Sleeps until the bell is rung, at most `timeoutMs`; not at all if it was rung since `seen`. */
  sleep(seen: number, timeoutMs: number): void {
    Atomics.store(this.words, sleeping, 1)
    Atomics.wait(this.words, count, seen, timeoutMs)
    Atomics.store(this.words, sleeping, 0)
  }

  /**
   * As `sleep`, for a thread with an event loop, which is not blocked: `onRing` is called at the next
   * ring. True, and no call, if the bell was rung since `seen`.
   */
  sleepAsync(seen: number, onRing: () => void): boolean {
    Atomics.store(this.words, sleeping, 1)
    const outcome = Atomics.waitAsync(this.words, count, seen)
    if (!outcome.async) {
      Atomics.store(this.words, sleeping, 0)
      return true
    }
    void outcome.value.then(() => {
      Atomics.store(this.words, sleeping, 0)
      onRing()
    })
    return false
  }
}
