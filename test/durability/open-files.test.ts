// A flood of connections can take all file descriptors. The broker has to outlast that, and lose nothing.

import { execFileSync, spawnSync } from 'node:child_process'
import { connectAsync } from 'mqtt'
import { expect, onTestFinished, test } from 'vitest'
import { Clients } from '../support/clients.ts'
import { keptData } from '../support/restarts.ts'

const data = keptData()
const hasLimits = spawnSync('prlimit', ['--version']).status === 0

test.runIf(hasLimits)(
  'clients go on when no file can be opened for a while',
  { timeout: 60_000 },
  async () => {
    const broker = await data.start({ listen: ['mqtt'], settings: ['mqtt.sys_interval=100ms'] })
    const limit = (files: number): unknown =>
      execFileSync('prlimit', ['--pid', `${broker.process?.pid}`, `--nofile=${files}:`])
    const patience = { timeout: 20_000 }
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

    limit(3)
    const got: string[] = []
    const args = { 'x-stream-offset': 'first' }
    // The first consumer of a stream starts a thread.
    await channel.consume('stream', (each) => got.push(`${each?.content}`), { arguments: args })
    await channel.consume('queue', (each) => got.push(`${each?.content}`))
    for (const name of ['queue', 'stream'])
      channel.sendToQueue(name, Buffer.from(name), { persistent: true })
    let reports = 0
    device.on('message', () => reports++)
    await expect.poll(() => reports > 12 || broker.process?.output(), patience).toBe(true)

    limit(1024)
    await channel.waitForConfirms()
    await expect.poll(() => got.toSorted(), patience).toEqual(['queue', 'stream'])
  },
)
