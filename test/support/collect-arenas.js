// Many tests reserve an arena of shared memory, which the garbage collector does not count. When those of a
// process add up to more than the machine has, Linux refuses to fork it, and `spawn` fails with ENOMEM.

import { afterAll } from 'vitest'

const reservedBytesMax = 4 * 2 ** 30

afterAll(() => {
  if (process.memoryUsage().arrayBuffers > reservedBytesMax) globalThis.gc()
})
