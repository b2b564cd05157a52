// Links between two Warrens that crash. WARREN_CRASH_ROUNDS=10 gives the long form.

import { it } from 'vitest'
import { restartableWarren, surviveFaults } from './faults.ts'

const rounds = Number(process.env['WARREN_CRASH_ROUNDS'] ?? 1)

it('links lose nothing in crashes, and repeat nothing after a clean stop', {
  timeout: rounds * 180_000,
}, async () => {
  const near = await restartableWarren('near', ['http'])
  const far = await restartableWarren('far', [])
  await surviveFaults({ near, far }, rounds, rounds === 1 ? 300 : 2000)
})
