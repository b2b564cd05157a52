// The order of test files. Those with brokers go first, because they also wait for timers. Unit tests only
// compute, so they keep all cores busy until the end of the run.

import type { TestSpecification } from 'vitest/node'
import { BaseSequencer } from 'vitest/node'

/** Files of one project stay together, or Vitest would start new processes for them. */
const projects = [
  'tests',
  'long',
  'measured',
  'simulated',
  'long-simulated',
  'clusters',
  'long-clusters',
]
const unitTest = /\/test\/(core|gateways)\//

function rankOf({ project, moduleId }: TestSpecification): number {
  if (project.name !== 'tests') return 2 * projects.indexOf(project.name)
  return unitTest.test(moduleId) ? 1 : 0
}

export class BrokersFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort((one, other) => rankOf(one) - rankOf(other))
  }
}
