import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { probeFileIn } from '../../../../core/cluster/nats/disk-stall.ts'
import { main } from '../../../support/run-warren.ts'
import { stallWrites } from '../../../support/stalled-file.ts'
import { eventually } from '../../../support/wait.ts'

test.runIf(process.platform === 'linux')(
  'a nats-server is paused while its disk stalls, and goes on afterwards',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'warren-nats-'))
    // A server is recognized by the file of settings in its command line.
    const server = spawn('sh', ['-c', 'read line', join(folder, 'nats-server.conf')])
    writeFileSync(join(folder, 'nats-server.pid'), String(server.pid))
    const isPaused = (): boolean =>
      /State:\s+T/.test(readFileSync(`/proc/${server.pid}/status`, 'utf8'))
    const release = stallWrites(probeFileIn(folder))
    const watch = new Worker(join(dirname(main), 'cluster/nats/disk-stall-worker.cjs'), {
      workerData: folder,
    })
    onTestFinished(async () => {
      server.kill('SIGKILL')
      await watch.terminate()
      rmSync(folder, { recursive: true })
    })

    expect(await once(watch, 'message')).toMatchObject([{ isStalled: true }])
    await eventually('the server is paused', isPaused)
    const next = once(watch, 'message')
    await release()
    const [report] = await next
    expect(report.isStalled).toBe(false)
    expect(report.waitedMs).toBeGreaterThan(4000)
    expect(isPaused()).toBe(false)
    await eventually(
      'the disk is tried again',
      () => statSync(probeFileIn(folder), { throwIfNoEntry: false })?.size === 1,
    )
  },
)
