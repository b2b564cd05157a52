// The system may have no file descriptor left. The broker has to outlast that, and lose nothing.

import { connectAsync } from 'mqtt'
import { expect, onTestFinished, test } from 'vitest'
import { httpBackendSettings, startWebService } from '../../bench/logins/web-service.ts'
import { bridgeClientPrefix } from '../../gateways/mqtt/mapping/topic.ts'
import { Clients } from '../support/clients.ts'
import { connectPacket, RawMqtt } from '../support/mqtt-clients.ts'
import { hasPrlimit, limitOpenFiles } from '../support/open-files-limit.ts'
import { keptData } from '../support/restarts.ts'

const data = keptData()

test.runIf(hasPrlimit)('clients go on when no file can be opened for a while', async () => {
  const broker = await data.start({ listen: ['mqtt'], settings: ['mqtt.sys_interval=100ms'] })
  const device = await connectAsync({
    host: broker.host,
    port: broker.portOf('mqtt'),
    reconnectPeriod: 0,
  })
  onTestFinished(() => device.endAsync(true))
  const channel = await new Clients(broker).confirmChannel()
  await channel.prefetch(10)
  await channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } })
  await channel.assertQueue('queue')
  await device.subscribeAsync('$SYS/broker/uptime')

  limitOpenFiles(broker, 3)
  const got: string[] = []
  const args = { 'x-stream-offset': 'first' }
  // The first consumer of a stream starts a thread.
  await channel.consume('stream', (each) => got.push(`${each?.content}`), { arguments: args })
  await channel.consume('queue', (each) => got.push(`${each?.content}`))
  for (const name of ['queue', 'stream'])
    channel.sendToQueue(name, Buffer.from(name), { persistent: true })
  // The first retained message opens a table.
  const retained = device.publishAsync('t', 'p', { qos: 1, retain: true })
  let reports = 0
  device.on('message', () => reports++)
  await expect.poll(() => reports > 12 || broker.process?.output()).toBe(true)

  limitOpenFiles(broker, 1024)
  await Promise.all([channel.waitForConfirms(), retained])
  await expect.poll(() => got.toSorted()).toEqual(['queue', 'stream'])
})

test.runIf(hasPrlimit)('a backend that could not be loaded serves the next login', async () => {
  const service = await startWebService(() => 'allow')
  onTestFinished(service.stop)
  const settings = ['auth_backends.1=http', ...httpBackendSettings(service)]
  const broker = await data.start({ listen: ['mqtt'], settings })
  const connect = (): Promise<RawMqtt> => RawMqtt.connect(broker.portOf('mqtt'), 4)
  const login = async (raw: RawMqtt, fields = {}): Promise<unknown> => {
    raw.send(connectPacket(4, fields))
    return (await raw.packet('connack')).returnCode
  }
  const [first, second] = [await connect(), await connect()]
  // This is refused without a backend, and shows that the sockets before it are accepted.
  expect(await login(await connect(), { clientId: bridgeClientPrefix })).toBe(2)

  limitOpenFiles(broker, 3)
  expect(await login(first)).toBe(3)
  limitOpenFiles(broker, 1024)
  expect(await login(second)).toBe(0)
})
