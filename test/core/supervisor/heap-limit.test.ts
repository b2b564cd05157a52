import { expect, onTestFinished, test } from 'vitest'
import { heapMebibytesMax } from '../../../core/supervisor/memory-plan.ts'
import { startWarren } from '../../support/broker.ts'

test('all threads get the same limit for their heap, also the one that starts early', async () => {
  const execArgv = ['--require', `${import.meta.dirname}/fixtures/print-heap-limit.cjs`]
  const broker = await startWarren({ execArgv })
  onTestFinished(() => broker.stop())
  const limits = broker.process?.output().match(/(?<=heap limit: )\S+/g)
  expect([...new Set(limits)]).toEqual([String(heapMebibytesMax())])
})
