// Links between two Warrens that crash.

import { it } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { restartableWarren, surviveFaults } from './faults.ts'

const rounds = isNightly ? 10 : 1

it('links lose nothing in crashes, and repeat nothing after a clean stop', async () => {
  const near = await restartableWarren('near', ['http'])
  const far = await restartableWarren('far', [])
  await surviveFaults({ near, far }, rounds, rounds === 1 ? 300 : 2000)
})
