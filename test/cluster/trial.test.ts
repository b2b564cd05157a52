// `warren cluster try` with as many nodes as a cluster may have, however few processors the machine has.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test } from 'vitest'
import { drain, send } from '../support/clients.ts'
import { isNightly } from '../support/nightly.ts'
import { main } from '../support/run-warren.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

test.runIf(isNightly)('15 nodes start, outlive a kill, and leave no data behind', async () => {
  const server = `cluster.nats_server=${process.env['NATS_SERVER'] ?? 'nats-server'}`
  const args = [main, 'cluster', 'try', '--nodes', '15', '--json', '--set', server]
  const trial = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => void trial.kill('SIGINT'))
  const [line] = await once(createInterface({ input: trial.stdout }), 'line')
  const { nodes, log } = JSON.parse(line)
  const open = async (index: number) =>
    (await connectAmqp(nodes[index].amqp, lifeOfTest())).createConfirmChannel()
  const [publisher, reader] = [await open(1), await open(14)]
  const queues = Array.from({ length: 30 }, (_, index) => `orders-${index}`)
  const quorum = { arguments: { 'x-queue-type': 'quorum' } }
  for (const queue of queues) await publisher.assertQueue(queue, quorum)
  const publish = (body: string) => {
    for (const queue of queues) send(publisher, queue, body)
    return publisher.waitForConfirms()
  }

  await publish('before')
  process.kill(nodes[4].pid, 'SIGKILL')
  await publish('after')
  // What waited for its confirm during the kill may be there twice.
  for (const queue of queues)
    expect([...new Set(await drain(reader, queue))], queue).toEqual(['before', 'after'])

  trial.kill('SIGINT')
  expect(await once(trial, 'exit')).toEqual([0, null])
  expect(existsSync(log)).toBe(false)
})
