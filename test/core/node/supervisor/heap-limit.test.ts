import { expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { heapLimits } from '../../../../core/node/supervisor/memory-plan.ts'
import { startWarren } from '../../../support/broker.ts'

const printer = ['--require', `${import.meta.dirname}/fixtures/print-heap-limit.cjs`]
const container = ['--import', 'data:text/javascript,process.constrainedMemory = () => 2 ** 30']

test.each([
  ['this machine', printer, Object.values(heapLimits(loadConfig({ env: {}, set: [] }).config))],
  ['a container of 1 GiB', [...printer, ...container], [768, 12]],
])(
  'all threads get the same limits for their heap, also the one that starts early: %s',
  async (_, execArgv, expected) => {
    const broker = await startWarren({ execArgv })
    onTestFinished(() => broker.stop())
    const limits = broker.process?.output().match(/(?<=heap limits: ).+/g)
    expect([...new Set(limits)]).toEqual([expected.join(' ')])
  },
)
