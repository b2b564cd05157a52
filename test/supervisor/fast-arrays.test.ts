import { connect } from 'amqplib'
import { connectAsync } from 'mqtt'
import { expect, test } from 'vitest'
import { startWarren } from '../support/broker.ts'
import { HttpApi } from '../support/http-api.ts'

// core/shard/registry/metadata-port.ts says why this matters.
test('declarations and MQTT sessions do not make V8 check every access to a typed array', async () => {
  const broker = await startWarren({
    listen: ['mqtt', 'http'],
    execArgv: ['--trace-protector-invalidation'],
  })
  const amqp = await connect(`amqp://127.0.0.1:${broker.port}`)
  await (await amqp.createChannel()).assertQueue('durable')
  const mqtt = await connectAsync({ port: broker.portOf('mqtt'), clientId: 'kept', clean: false })
  await mqtt.publishAsync('retained', 'x', { retain: true, qos: 1 })
  await new HttpApi(broker).get('/overview')
  await Promise.all([amqp.close(), mqtt.endAsync()])
  await broker.stop()
  expect(broker.process?.output()).not.toContain('ArrayBufferDetaching')
})
