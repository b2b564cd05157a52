import { expect, onTestFinished, test } from 'vitest'
import { startWarren } from '../../../support/broker.ts'

test('the thread that serves connections has a small pool of buffers', async () => {
  const execArgv = ['--require', `${import.meta.dirname}/fixtures/print-pool-size.cjs`]
  const broker = await startWarren({ execArgv })
  onTestFinished(() => broker.stop())
  await expect.poll(() => broker.process?.output()).toContain('pool of gateway: 8192')
})
