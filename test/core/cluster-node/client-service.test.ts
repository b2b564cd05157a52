import processes, { ChildProcess } from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CertificateWatch } from '../../../core/cluster-node/certificate-watch.ts'
import { ClientService } from '../../../core/cluster-node/client-service.ts'
import { feedStart } from '../../../core/store/format/feed-record.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { createLog } from '../../../shared/log.ts'

/** Fails as Node.js does, which has another way for each of these codes. */
function failToSpawn(code: string): ChildProcess {
  if (code === 'ENOMEM') throw new Error(code)
  const child = new ChildProcess()
  process.nextTick(() => child.emit('error', new Error(code)))
  if (code === 'EMFILE') return child
  return Object.assign(child, { stdio: [null, null, null, new Socket()] })
}

test.each(['ENOMEM', 'EMFILE', 'EAGAIN'])(
  'a gateway that cannot be started (%s) is tried again until the service closes',
  async (code) => {
    const spawn = vi.spyOn(processes, 'spawn').mockImplementation(() => failToSpawn(code))
    syncBuiltinESMExports()
    vi.useFakeTimers()
    onTestFinished(() => {
      vi.useRealTimers()
      spawn.mockRestore()
      syncBuiltinESMExports()
    })
    const onFatal = vi.fn()
    const service = new ClientService({
      name: 'a',
      config: { 'cluster.leaders': 1, 'cluster.failure_timeout': 1500 } as Config,
      log: createLog(() => {}),
      leaders: { connect: () => new Promise(() => {}), position: () => feedStart },
      certificates: new CertificateWatch({} as Config),
      wallOffset: () => 0,
      onFatal,
    })
    await service.open()
    await vi.advanceTimersByTimeAsync(1200)
    await service.close('test')
    await vi.advanceTimersByTimeAsync(1200)
    expect(spawn).toHaveBeenCalledTimes(3)
    expect(onFatal).not.toHaveBeenCalled()
  },
)
