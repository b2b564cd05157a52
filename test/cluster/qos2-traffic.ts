// MQTT clients that always have messages of QoS 2 under way in both directions, and never connect again.

import { expect } from 'vitest'
import type { TestCluster, TestNode } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectMqtt } from './publishers.ts'

const underWay = 5
let rounds = 0

/**
 * Returns the check to run when another node leads. If the last leader has stopped in order, all clients must still be
 * connected, and each message must have come once.
 */
export async function exchangeQos2(
  cluster: TestCluster,
  from: TestNode,
  to: TestNode,
): Promise<(stoppedInOrder: boolean) => Promise<void>> {
  const life = lifeOfTest()
  const topic = `qos2-${++rounds}`
  const subscribe = async (kind: string, clean: boolean, filter: string): Promise<number[]> => {
    const got: number[] = []
    const options = { clientId: `${topic} ${kind}`, clean }
    const client = await connectMqtt(to, life, options, (_, body) => got.push(Number(body)))
    await client.subscribeAsync(filter, { qos: 2 })
    return got
  }
  const lists = await Promise.all([
    subscribe('durable', false, topic),
    subscribe('clean', true, topic),
    subscribe('shared', false, `$share/group/${topic}`),
  ])
  const publisher = await connectMqtt(from, life, { clientId: topic, clean: false })
  let [sent, isSending] = [0, true]
  const send = (): void => {
    if (isSending) publisher.publish(topic, String(sent++), { qos: 2 }, (error) => error || send())
  }
  for (let i = 0; i < underWay; i++) send()
  await cluster.until('messages of QoS 2 flow', () => lists.every(({ length }) => length > 0))
  return async (stoppedInOrder) => {
    isSending = false
    const isDone = (): boolean =>
      life.signal.aborted || lists.every((got) => got.includes(sent - 1))
    await cluster.until('all messages of QoS 2 have come', isDone)
    if (stoppedInOrder) {
      expect(life.signal.aborted).toBe(false)
      const all = Array.from({ length: sent }, (_, i) => i)
      expect(lists).toEqual([all, all, all])
    }
    life.abort()
  }
}
