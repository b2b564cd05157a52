// Clients that connect while others publish as fast as they can, as after the restart of a busy broker.

import { connectAsync } from 'mqtt'
import { generate } from 'mqtt-packet'
import { expect, onTestFinished, test } from 'vitest'
import { startWarren } from '../support/broker.ts'
import { eventually } from '../support/wait.ts'

const messagesPerWrite = 2000
const logins = 300

test('a login does not wait for a full round of the publishers', async () => {
  const broker = await startWarren({ listen: ['mqtt'] })
  onTestFinished(() => broker.stop())
  const connectAll = (count: number) =>
    Promise.all(
      Array.from({ length: count }, async () => {
        const client = await connectAsync({ host: broker.host, port: broker.portOf('mqtt') })
        onTestFinished(() => void client.stream.destroy())
        client.options.reconnectPeriod = 0
        return client
      }),
    )
  const message = generate({
    cmd: 'publish',
    topic: 'a/b',
    payload: Buffer.alloc(16),
    qos: 0,
    dup: false,
    retain: false,
  })
  const messages = Buffer.concat(Array(messagesPerWrite).fill(message))
  let published = 0
  for (const { stream } of await connectAll(4)) {
    const publish = (error?: Error | null): void => {
      if (error) return
      published += messagesPerWrite
      setImmediate(() => stream.write(messages, publish))
    }
    publish()
  }
  await eventually('the buffers of the sockets are full', () => published > 2_000_000)

  // Messages are the measure, since times depend on the machine. A full round has about 40,000.
  published = 0
  await connectAll(logins)
  expect(published / logins).toBeLessThan(15_000)
})
