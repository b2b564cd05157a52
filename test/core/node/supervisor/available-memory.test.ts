import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { cgroupLimitBytes } from '../../../../core/node/config/cgroup-limit.ts'
import { startWarren } from '../../../support/broker.ts'
import { HttpApi } from '../../../support/http-api.ts'

test.each([
  [
    'a slice above the service',
    '0::/brokers.slice/warren.service\n',
    {
      'brokers.slice/memory.max': '500\n',
      'brokers.slice/warren.service/memory.max': 'max\n',
      'brokers.slice/warren.service/memory.high': '700\n',
    },
    500,
  ],
  ['a container', '0::/\n', { 'memory.max': '900\n', 'memory.high': '800\n' }, 800],
  [
    'a pod with version 1',
    '5:cpu,cpuacct:/other\n4:memory:/pod/broker\n0::/\n',
    {
      'memory/pod/memory.limit_in_bytes': '600\n',
      'memory/pod/broker/memory.limit_in_bytes': '9223372036854771712\n',
    },
    600,
  ],
  [
    'a container with version 1',
    '4:memory:/docker/1f\n',
    { 'memory/memory.limit_in_bytes': '400\n' },
    400,
  ],
  ['no limit', '0::/a\n', { 'a/memory.max': 'max\n' }, Number.POSITIVE_INFINITY],
])('the lowest limit of the control groups counts: %s', (_, groups, files, expected) => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'warren-cgroup-'))
  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(root.path, name)), { recursive: true })
    writeFileSync(join(root.path, name), text)
  }
  write('proc/self/cgroup', groups)
  for (const [name, text] of Object.entries(files)) write(`sys/fs/cgroup/${name}`, text)
  expect(cgroupLimitBytes(root.path)).toBe(expected)
})

test('the watermark, the disk limit and the heaps follow total_memory_available_override_value', async () => {
  const broker = await startWarren({
    settings: ['total_memory_available_override_value=1GiB', 'disk_free_limit.relative=0.25'],
    listen: ['http'],
    execArgv: ['--require', `${import.meta.dirname}/fixtures/print-heap-limit.cjs`],
  })
  onTestFinished(() => broker.stop())
  const [node] = (await new HttpApi(broker).get('/nodes')).body
  expect(node).toMatchObject({ mem_limit: Math.floor(0.6 * 2 ** 30), disk_free_limit: 2 ** 28 })
  expect(broker.process?.output()).toContain('heap limits: 768 12')
})
