import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { startWarren } from '../support/broker.ts'
import { canInspectProcesses, gatewayProcessesOf } from '../support/process-tree.ts'

function figureOf(pid: number, file: string, name: string): number {
  const text = readFileSync(`/proc/${pid}/${file}`, 'latin1')
  return Number(new RegExp(`^${name}\\s+(\\d+)`, 'm').exec(text)?.[1])
}

test.runIf(canInspectProcesses)(
  'the tables of descriptors are large before clients come',
  async () => {
    const broker = await startWarren({ settings: ['gateways.amqp.isolation=process'] })
    onTestFinished(() => broker.stop())
    const main = broker.process?.pid ?? 0
    const pids = [main, ...gatewayProcessesOf(main)]
    expect(pids).toHaveLength(2)
    for (const pid of pids) {
      const wanted = Math.min(65_536, figureOf(pid, 'limits', 'Max open files'))
      await expect.poll(() => figureOf(pid, 'status', 'FDSize:')).toBeGreaterThanOrEqual(wanted)
    }
  },
)
