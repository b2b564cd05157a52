// Some seeds of the simulator of failovers; `npm run sim -- --only failover --seeds 1000` runs more.

import { expect, onTestFinished, test, vi } from 'vitest'
import { ReceivedIds } from '../../../gateways/mqtt/session/received-ids.ts'
import { faults } from './cluster.ts'
import { runFailover, workloadNames } from './failover-run.ts'

const plans = workloadNames.flatMap((workload) =>
  (workload === 'absence' ? [3] : [1, 3]).map((leaders) => ({ workload, leaders })),
)

test.each(plans)(
  'with $leaders leaders, the clients of the workload $workload get what is promised, whatever fails',
  async (plan) => {
    const { violation, trace } = await runFailover(1, { ...plan, faults })
    expect(violation, trace.slice(-40).join('\n')).toBeUndefined()
  },
)

test('messages of QoS 2 come exactly once, although groups are absent for a while', async () => {
  const { violation, trace } = await runFailover(12, {
    workload: 'qos2',
    leaders: 3,
    shards: 3,
    faults: ['loseGroup'],
  })
  expect(violation, trace.slice(-40).join('\n')).toBeUndefined()
})

test('it is found out if a resumed session forgets which messages of QoS 2 it has', async () => {
  const broken = vi.spyOn(ReceivedIds.prototype, 'stateOf').mockReturnValue('unknown')
  onTestFinished(() => broken.mockRestore())
  const { violation } = await runFailover(1, {
    workload: 'qos2',
    leaders: 1,
    shards: 2,
    faults: ['cutUplink', 'crashLeader'],
  })
  expect(violation).toMatch(/twice/)
})
