import processes, { ChildProcess } from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CertificateWatch } from '../../../../core/cluster/node/certificate-watch.ts'
import { ClientService } from '../../../../core/cluster/node/client-service.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { feedStart } from '../../../../core/store/format/feed-record.ts'
import { silentNodeExitCode } from '../../../../shared/bus/bridge-wire.ts'
import type { Config } from '../../../../shared/config/schema.ts'
import { createLog } from '../../../../shared/log.ts'

const oneGateway = ['amqp.workers=1', 'mqtt.workers=0', 'stomp.workers=0', 'stream.workers=0'].map(
  (each) => `gateways.${each}`,
)

/** Fails as Node.js does, which has another way for each of these codes. */
function failToSpawn(code: string): ChildProcess {
  if (code === 'ENOMEM') throw new Error(code)
  const child = new ChildProcess()
  process.nextTick(() => child.emit('error', new Error(code)))
  if (code === 'EMFILE') return child
  return withBridge(child)
}

const withBridge = (child: ChildProcess) =>
  Object.assign(child, { stdio: [null, null, null, new Socket()] })

async function openService(createChild: () => ChildProcess) {
  const spawn = vi.spyOn(processes, 'spawn').mockImplementation(createChild)
  syncBuiltinESMExports()
  vi.useFakeTimers()
  onTestFinished(() => {
    vi.useRealTimers()
    spawn.mockRestore()
    syncBuiltinESMExports()
  })
  const [onFatal, onLog] = [vi.fn(), vi.fn()]
  const service = new ClientService({
    name: 'a',
    config: {
      ...loadConfig({ env: {}, set: oneGateway }).config,
      'cluster.leaders': 1,
      'cluster.failure_timeout': 1500,
    },
    log: createLog(onLog),
    audit: () => {},
    leaders: {
      connect: () => new Promise(() => {}),
      position: () => feedStart,
      isAbsent: () => false,
    },
    certificates: new CertificateWatch({} as Config),
    wallOffset: () => 0,
    onFatal,
  })
  await service.open()
  return { onFatal, onLog, service, spawn }
}

test.each(['ENOMEM', 'EMFILE', 'EAGAIN'])(
  'a gateway that cannot be started (%s) is tried again until the service closes',
  async (code) => {
    const { onFatal, service, spawn } = await openService(() => failToSpawn(code))
    await vi.advanceTimersByTimeAsync(1200)
    await service.close('test')
    await vi.advanceTimersByTimeAsync(1200)
    expect(spawn).toHaveBeenCalledTimes(3)
    expect(onFatal).not.toHaveBeenCalled()
  },
)

test.each([
  ['the node has stood still for more than 6000 ms', silentNodeExitCode, null],
  ['SIGKILL', null, 'SIGKILL'],
  ['exit code 1', 1, null],
])('the log says why a gateway has ended: %s', async (cause, code, signal) => {
  const child = withBridge(new ChildProcess())
  const { onLog, service } = await openService(() => child)
  child.emit('exit', code, signal)
  await vi.advanceTimersByTimeAsync(0)
  await service.close('test')
  expect(onLog).toHaveBeenCalledWith('error', expect.any(String), {
    code: 'gateway_crashed',
    cause,
  })
})
