// Flags for the processes that live as long as a run: those of test files, and the brokers of the pool.

/** All cores are busy during a run, so V8's background threads only take time from other tests. */
export const lessBackgroundWork: readonly string[] = ['--single-threaded-gc']
