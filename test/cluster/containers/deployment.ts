// What the tests of Compose and Kubernetes have in common. Both run inside the namespaces of run.sh.

import { exec } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { pause } from '../../support/wait.ts'
import { TestNode } from '../cluster.ts'
import { lifeOfTest } from '../life-of-test.ts'
import { connectAmqp } from '../publishers.ts'

export const isSetUp: boolean = process.env['CONTAINER_WORK'] !== undefined

export const clientPorts = {
  amqp: 5672,
  mqtt: 1883,
  stomp: 61613,
  stream: 5552,
  http: 15672,
} as const

export function nodeAt(name: string, host: string): TestNode {
  return new TestNode(name, host, { ...clientPorts, metrics: 15692, cluster: 25672 }, '')
}

export async function shell(command: string, input = ''): Promise<string> {
  const running = promisify(exec)(command, { maxBuffer: 2 ** 28 })
  running.child.stdin?.end(input)
  return (await running).stdout
}

/** The first block of code in this language that follows the heading. */
export function documented(heading: string, language: string): string {
  const page = readFileSync(
    new URL('../../../docs/operate/cluster-deployment.md', import.meta.url),
    'utf8',
  )
  return page.split(`## ${heading}\n`)[1]?.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? ''
}

/** The longest wait of a client of each of these nodes for a confirm. Throws if one is disconnected meanwhile. */
export async function longestWaitMs(
  nodes: readonly TestNode[],
  action: () => Promise<unknown>,
): Promise<number> {
  const life = lifeOfTest()
  const channels = await Promise.all(
    nodes.map(async ({ url }) => (await connectAmqp(url, life)).createConfirmChannel()),
  )
  await channels[0]?.assertQueue('waits', { arguments: { 'x-queue-type': 'quorum' } })
  let [isDone, longest] = [false, 0]
  const clients = channels.map(async (channel) => {
    for (; !isDone; await pause(50)) {
      const since = performance.now()
      channel.sendToQueue('waits', Buffer.from('x'))
      await channel.waitForConfirms()
      longest = Math.max(longest, performance.now() - since)
    }
  })
  await Promise.all([...clients, action().finally(() => (isDone = true))])
  life.abort()
  return Math.round(longest)
}
