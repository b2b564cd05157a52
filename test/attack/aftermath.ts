// What an operator does after an attack. The attacker's connections and objects are still there, and may be such
// that listing, exporting or recovering them fails.

import assert from 'node:assert'
import { HttpApi } from '../support/http-api.ts'
import type { Target } from './target.ts'

const lists = [
  'overview',
  'problems',
  'nodes',
  'vhosts',
  'connections',
  'channels',
  'consumers',
  'exchanges',
  'queues',
  'bindings',
  'policies',
  'parameters',
  'stream/connections',
  'stream/publishers',
  'stream/consumers',
  'auth/throttled',
]

/** Throws if a list or the metrics cannot be read, or if the export would be refused. */
export async function inspect({ broker }: Target): Promise<void> {
  const api = new HttpApi(broker)
  for (const list of lists)
    assert.equal((await api.get(`/${list}`)).status, 200, `GET /api/${list} has failed`)
  const metrics = await fetch(
    `http://${broker.host}:${broker.portOf('http/prometheus')}/metrics/per-object`,
  )
  await metrics.arrayBuffer()
  assert.equal(metrics.status, 200, 'the metrics cannot be read')
  const plan = await api.post('/definitions/plan', await api.text('/definitions'))
  assert.equal(plan.status, 200, `the export is refused: ${plan.body?.reason}`)
}
