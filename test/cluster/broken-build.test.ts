// The ledger has to notice a build that confirms messages before a majority has them.

import { expect, onTestFinished, test } from 'vitest'
import { changedBuild } from '../crash/broken-build.ts'
import { isNightly } from '../support/nightly.ts'
import { TestCluster } from './cluster.ts'
import { Load } from './load.ts'

/** A sync of the log returns while its writes are only in the memory of the leader. */
const confirmingTooEarly = () =>
  changedBuild(
    'core/cluster/replica/replicated-storage',
    /sync: \(handle\) => (?=pending\.commitFor\(fileOf\(handle\)\.name\))/,
    '$&fileOf(handle).name.endsWith(".wal") || ',
  )

// The next test runs only at night, and a change of the code should not wait that long to hear that it no longer fits.
test('the mistake can be put into the build', () => {
  expect(() => confirmingTooEarly().remove()).not.toThrow()
})

test.runIf(isNightly)('a build that confirms too early is caught', async () => {
  const broken = confirmingTooEarly()
  const cluster = new TestCluster()
  const load = new Load(cluster, 50)
  onTestFinished(() =>
    load
      .stop()
      .then(() => cluster.remove())
      .then(broken.remove),
  )
  // With two shards, the stream's syncs do not commit the writes for all queues.
  await cluster.plan({ hasDefaultTimeouts: true, main: broken.main, settings: ['shards=2'] })
  await cluster.start()
  const [leader, follower] = await cluster.healthy()
  await load.start([follower])
  await leader.end('SIGKILL')
  leader.start()
  expect(await load.check()).toContainEqual(expect.stringContaining('was confirmed and is lost'))
})
