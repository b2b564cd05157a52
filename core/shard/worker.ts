// Where the thread of a shard begins. Between its turns the thread sleeps on the shard's doorbell, so the
// event loop of Node.js never runs: mail from the supervisor is read when the doorbell says that there is
// some.

import { parentPort, workerData } from 'node:worker_threads'
import { assert } from '../../shared/assert.ts'
import type { ShardStart } from '../../shared/bus/mail.ts'
import { useSmallBufferPool } from '../../shared/bytes/buffer-pool.ts'
import { ShardRunner } from './shard-runner.ts'

assert(parentPort !== null, 'a shard runs in a worker thread')
useSmallBufferPool()
const runner = new ShardRunner(workerData as ShardStart, parentPort)
while (runner.running) {
  const seen = runner.bell.seen()
  if (!runner.turn() && runner.running) runner.bell.sleep(seen, runner.restMs())
}
