import type { ViteUserConfig } from 'vitest/config'
import { root } from '../support/source-tree.ts'

// These checks need the npm registry, so they are not part of `npm test`.
const config: ViteUserConfig = {
  root,
  test: {
    include: ['test/package/*.check.ts'],
    testTimeout: 600_000,
    hookTimeout: 600_000,
    reporters: ['verbose'],
  },
}

export default config
