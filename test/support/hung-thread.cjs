// Preloaded into all threads of a node. See hung-thread.ts.

const { existsSync, writeFileSync } = require('node:fs')
const { workerData: start } = require('node:worker_threads')

/** As the supervisor names it. The first gateway has no `workerData`, and cannot be told to hang. */
function nameOfThread() {
  if (start?.gateway !== undefined) return `gateway ${start.name}`
  if (start?.toShards !== undefined) return `shard ${start.shard}`
  if (start?.folder !== undefined) return `log ${start.shard}`
  return start?.dataDir === undefined ? undefined : 'metadata'
}

const file = `${process.env.HUNG_THREADS_FOLDER}/${nameOfThread()}`
const { wait } = Atomics

function hangIfTold() {
  if (!existsSync(file)) return
  writeFileSync(file, 'hangs')
  const neverNotified = new Int32Array(new SharedArrayBuffer(4))
  while (existsSync(file)) wait(neverNotified, 0, 0, 20)
}

if (nameOfThread() !== undefined) {
  // A thread either runs its event loop, or sleeps on its doorbell.
  setInterval(hangIfTold, 20).unref()
  Atomics.wait = (...args) => {
    hangIfTold()
    return wait(...args)
  }
}
