// A client's error seldom says what the nodes have done, and a failure on a busy machine may never come again.

import { onTestFailed } from 'vitest'
import type { TestCluster } from './cluster.ts'

/** Adds the last lines of the nodes to the errors of the running test, so that every reporter shows them. */
export function showLogsOnFailure(cluster: TestCluster, lines = 40): void {
  onTestFailed(({ task }) => {
    const heading = `The test has ended at ${new Date().toISOString()}, and the nodes have logged:`
    const message = [heading, ...cluster.logs().slice(-lines)].join('\n')
    task.result?.errors?.push({ name: 'Logs', message })
  })
}
