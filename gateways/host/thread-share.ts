// Limits that protect the whole process are counted by each thread. So the threads of one protocol divide them.

let threadCount = 1

/** This thread is one of `count` that serve its protocol. */
export function shareLimitsAmong(count: number): void {
  threadCount = count
}

/** This thread's part of a limit, at least 1. */
export function threadShare(limit: number): number {
  return Math.ceil(limit / threadCount)
}
