// Many MQTT clients of QoS 2 while leaders fail. There are no other clients, since refusals between shards would wait
// behind their messages until the takeover is over, which hides mistakes.

import { setMaxListeners } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { subscribers } from './subscribers.ts'

const [clients, kills] = [60, 9]

test.runIf(isNightly)(
  'each message of QoS 2 comes once while three leaders are killed in turn',
  async () => {
    const [cluster, life] = [new TestCluster(), new AbortController()]
    setMaxListeners(clients, life.signal)
    onTestFinished(() => {
      life.abort()
      return cluster.remove()
    })
    await cluster.plan({ hasDefaultTimeouts: true, settings: ['cluster.leaders=3', 'shards=3'] })
    await cluster.start()
    const problems: string[] = []
    const report = (problem: unknown): void => void problems.push(String(problem))
    const counters = Array.from({ length: clients }, (_, index) => {
      const [counter, node] = [{ messages: 0 }, cluster.nodes[index % 3] as TestNode]
      subscribers['QoS 2']?.(node, life, report, () => counter.messages++).catch(report)
      return counter
    })
    const allGoOn = async (): Promise<void> => {
      for (const counter of counters) counter.messages = 0
      await cluster.until('all clients go on', () => counters.every(({ messages }) => messages > 3))
      expect(problems).toEqual([])
    }
    for (let round = 0; round < kills; round++) {
      const victim = (await cluster.spreadLeaders())[round % 3] as TestNode
      await allGoOn()
      await victim.end('SIGKILL')
      await cluster.healthy(cluster.nodes.filter((node) => node !== victim))
      victim.start()
    }
    await allGoOn()
  },
)
