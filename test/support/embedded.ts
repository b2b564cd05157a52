// `createBroker` as the package exports it. The bundle loads in a fraction of the time that its sources need.

import { createRequire } from 'node:module'
import type * as embedded from '../../core/embedded/index.ts'

export const createBroker: typeof embedded.createBroker = createRequire(import.meta.url)(
  'warren-broker',
).createBroker
