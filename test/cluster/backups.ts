// Backs up a cluster while messages move between its groups and queues come and go, and checks the backup.

import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { startWarren } from '../support/broker.ts'
import { runWarren } from '../support/run-warren.ts'
import type { TestCluster, TestNode } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { openChannel } from './open-channel.ts'
import { connectAmqp } from './publishers.ts'

/** A backup fails for these reasons if a leader changes or stalls, as it may at any time. */
const passing = /no longer leads|waits for a leader|is paused|the broker |another backup/

/** Runs `warren backup` on a running node. Returns the new folder, and what was printed. */
export function backUpFrom(
  cluster: TestCluster,
  node: TestNode,
  ...options: string[]
): Promise<{ readonly backup: string; readonly out: string }> {
  const backup = mkdtempSync(join(cluster.folder, 'backup-'))
  return cluster.until('the leaders outlast a backup', async () => {
    const { err, out } = await runWarren(['backup', backup, '-d', node.dataDir, ...options])
    if (passing.test(err)) return undefined
    expect(err).toBe('')
    return { backup, out }
  })
}

/** `ring` has the name of a new queue for each group. The second backup is made on `node`, since the first. */
export async function checkBusyBackup(
  cluster: TestCluster,
  node: TestNode,
  ring: readonly string[],
): Promise<void> {
  const life = lifeOfTest()
  const channel = await openChannel(node, life)
  const quorum = { 'x-queue-type': 'quorum' }
  for (const [at, queue] of ring.entries()) {
    const deadLetterRoutingKey = ring[(at + 1) % ring.length] as string
    await channel.assertQueue(queue, {
      deadLetterExchange: '',
      deadLetterRoutingKey,
      arguments: { ...quorum, 'x-delivery-limit': -1 },
    })
  }
  const bodies = Array.from({ length: 60 }, (_, number) => `${number}`)
  for (const body of bodies)
    channel.sendToQueue(ring[0] as string, Buffer.from(body), { persistent: true })
  await channel.waitForConfirms()
  const { backup: earlier } = await backUpFrom(cluster, cluster.nodes[0] as TestNode)

  let [isBusy, rejected] = [true, 0]
  await channel.prefetch(20)
  for (const queue of ring) {
    await channel.consume(queue, (message) => {
      if (message === null || !isBusy) return
      channel.reject(message, false)
      rejected++
    })
  }
  // Each queue is deleted when the next one has its message, so at any moment one has to be there.
  const relayed = (number: number): string => `${ring[0]}-relay-${number}`
  let relays = 0
  const relay = async (): Promise<void> => {
    await channel.assertQueue(relayed(++relays), { arguments: quorum })
    channel.sendToQueue(relayed(relays), Buffer.from('baton'), { persistent: true })
    await channel.waitForConfirms()
    if (relays > 1) await channel.deleteQueue(relayed(relays - 1))
  }
  await relay()
  // A declaration closes its connection if the leader changes, which only ends the load.
  const relaying = (async () => {
    while (isBusy) await relay()
  })().catch(() => {})
  await cluster.until('the messages go round', () => rejected > ring.length * bodies.length)
  const { backup, out } = await backUpFrom(cluster, node, '--since', earlier).finally(() => {
    isBusy = false
  })
  await relaying
  life.abort()
  expect(out).toMatch(/kept [1-9]/)

  const dataDir = `${backup}-restored`
  expect((await runWarren(['restore', backup, '-d', dataDir])).err).toBe('')
  expect((await runWarren(['check-data', dataDir])).out).toMatch(
    /-relay-\d+' in vhost '\/': [1-9].*everything can be read/s,
  )
  const single = await startWarren({ dataDir })
  onTestFinished(() => single.stop())
  const connection = await connectAmqp(`amqp://127.0.0.1:${single.port}`, lifeOfTest())
  const reader = await connection.createChannel()
  const got = new Set<string>()
  for (const queue of ring)
    await reader.consume(queue, (message) => got.add(`${message?.content}`), { noAck: true })
  await cluster.until('all messages of the ring are there', () => got.size >= bodies.length)
  expect(got).toEqual(new Set(bodies))
}
