// Follows gateways/links/MIGRATION.md, with the commands that stand there, while clients are at work.

import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { ConfirmChannel } from 'amqplib'
import { expect, onTestFinished } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { Clients, drain, send } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { main } from '../support/run-warren.ts'
import { root } from '../support/source-tree.ts'
import { eventually, pause } from '../support/wait.ts'
import { numbered } from './site.ts'

/** Gives a function that runs a block of commands of a step. */
function guideFor(
  rabbit: Broker,
  warren: Broker,
): (step: number, block?: number) => Promise<string> {
  const steps = readFileSync(`${root}gateways/links/MIGRATION.md`, 'utf8').split(/^## /m)
  const cwd = mkdtempSync(join(tmpdir(), 'warren-migration-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const tool = (broker: Broker): string =>
    `"${process.execPath}" "${main}" "$@" --host 127.0.0.1 --port ${broker.portOf('http')} --user guest --password guest`
  const prelude = `set -eo pipefail; old() { ${tool(rabbit)}; }; new() { ${tool(warren)}; }
    OLD_URI=amqp://guest:guest@127.0.0.1:${rabbit.port}`
  return async (step, block = 0) => {
    const commands = [...(steps[step] ?? '').matchAll(/```sh\n(.*?)```/gs)][block]?.[1]
    return (await promisify(execFile)('bash', ['-c', `${prelude}\n${commands}`], { cwd })).stdout
  }
}

export async function followMigrationGuide(rabbit: Broker, warren: Broker): Promise<void> {
  const run = guideFor(rabbit, warren)
  const [before, after] = [new Clients(rabbit), new Clients(warren)]
  const [oldApi, newApi] = [new HttpApi(rabbit), new HttpApi(warren)]
  onTestFinished(async () => void (await Promise.all([before.tidy(), after.tidy()])))
  await oldApi.put('/users/app', { password: 's3cret', tags: '' })
  await oldApi.put('/permissions/%2F/app', { configure: '.*', write: '.*', read: '.*' })
  await oldApi.put('/policies/%2F/limit', {
    pattern: '^orders$',
    definition: { 'max-length': 1e6 },
  })
  const channelOn = async (clients: Clients): Promise<ConfirmChannel> =>
    clients.confirmChannel(await clients.connect({ user: 'app', password: 's3cret' }))
  let publisher = await channelOn(before)
  await publisher.assertExchange('orders', 'fanout')
  await publisher.assertQueue('orders', { arguments: { 'x-queue-type': 'quorum' } })
  await publisher.bindQueue('orders', 'orders', '')
  await publisher.assertQueue('failed orders')
  send(publisher, 'failed orders', ...numbered(20))

  // The dead letters of `delay` find `due (1.x)` only by the key that they were published with.
  const due = 'due (1.x)'
  await oldApi.put('/policies/%2F/delay', {
    pattern: '^delay$',
    definition: { 'dead-letter-exchange': 'amq.topic' },
  })
  const device = 'mqtt-subscription-deviceqos1'
  for (const queue of ['delay', due, device]) await publisher.assertQueue(queue)
  await publisher.assertQueue('retry', { deadLetterExchange: 'amq.topic' })
  await publisher.bindQueue('delay', 'amq.direct', 'remind.me')
  await publisher.bindQueue(due, 'amq.topic', 'remind.*')
  await publisher.bindQueue(device, 'amq.topic', 'device')
  publisher.publish('amq.direct', 'remind.me', Buffer.from('reminder'))
  send(publisher, device, 'waiting')

  const received: string[] = []
  let stopConsumer = async (): Promise<unknown> => undefined
  const flows = (): Promise<boolean> => {
    const goal = published + 20
    return eventually('messages flow', () => received.length >= goal)
  }
  const moveConsumer = async (to: Clients): Promise<void> => {
    const channel = await channelOn(to)
    await channel.prefetch(10)
    const { consumerTag } = await channel.consume('orders', (message) => {
      received.push(String(message?.content))
      if (message !== null) channel.ack(message)
    })
    await stopConsumer()
    stopConsumer = () => channel.cancel(consumerTag)
  }
  let published = 0
  let isPublishing = true
  const publishing = (async () => {
    while (isPublishing) {
      publisher.publish('orders', '', Buffer.from(String(published++)), { persistent: true })
      await Promise.all([publisher.waitForConfirms(), pause(20)])
    }
  })()
  await moveConsumer(before)

  await run(1)
  await run(2)
  const links = await run(2, 1)
  for (const queue of ['failed orders', due]) expect(links).toContain(queue)
  expect(links).not.toMatch(/delay|retry|mqtt/)
  expect((await newApi.get('/queues/%2F/orders')).body.effective_policy_definition).toEqual({
    'federation-upstream': 'migration',
    'max-length': 1e6,
  })
  await moveConsumer(after)
  await flows()
  await eventually('RabbitMQ lists the link', async () => (await run(3)).includes('link-migration'))
  publisher = await channelOn(after)
  await flows()

  // All the way back, with messages left on Warren, and forward again.
  await moveConsumer(before)
  await eventually('messages wait', async () => (await publisher.checkQueue('orders')).messageCount)
  publisher = await channelOn(before)
  expect(await run(3, 1)).toMatch(/^[1-9]\d* messages moved/)
  await flows()
  await moveConsumer(after)
  publisher = await channelOn(after)

  expect(await run(4)).toContain('Warren')
  await run(5)
  const left = async (): Promise<unknown> => (await run(5, 1)).match(/(?<="name":")[^"]+/g)?.sort()
  await expect.poll(left, { timeout: 60_000 }).toEqual(['delay', device])
  const old = await channelOn(before)
  const reminder = await old.get('delay')
  if (reminder) old.reject(reminder, false)
  expect(await drain(old, device)).toEqual(['waiting'])
  await expect.poll(left, { timeout: 60_000 }).toBeUndefined()
  await run(6)
  await flows()
  isPublishing = false
  await publishing
  await eventually('all have come', () => received.length >= published)
  expect(received.sort()).toEqual(numbered(published).sort())
  expect(await drain(publisher, 'failed orders')).toEqual(numbered(20))
  expect(await drain(publisher, due)).toEqual(['reminder'])
  expect((await newApi.get('/parameters')).body).toEqual([])
  expect((await newApi.get('/queues/%2F/orders')).body.policy).toBe('limit')
}
