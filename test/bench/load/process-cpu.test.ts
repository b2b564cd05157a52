import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { cpuUsOf } from '../../../bench/load/process-cpu.ts'

const workUs = 200_000
const work = `while (process.cpuUsage().user < ${workUs});`
const stay = 'process.stdin.resume()'

test.runIf(process.platform === 'linux').each([
  [
    'a thread that has ended',
    `new worker_threads.Worker('${work}', { eval: true }).on('exit', console.log); ${stay}`,
  ],
  [
    'a child process',
    `child_process.spawn(process.execPath, ['-e', '${work} console.log(); ${stay}'], { stdio: 'inherit' })`,
  ],
])('the CPU time of a process includes that of %s', async (_, program) => {
  const child = spawn(process.execPath, ['-e', program])
  onTestFinished(() => void child.stdin.end())
  await once(child.stdout, 'data')
  // Linux rounds down to ticks of 10 ms.
  expect(cpuUsOf(child.pid as number)).toBeGreaterThanOrEqual(workUs - 10_000)
})
