import { AMQPClient } from '@cloudamqp/amqp-client'
import { it } from 'vitest'
import { describeBrokers } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'

describeBrokers('a rollback with many unacknowledged deliveries', (use) => {
  it('lets other clients go first, and its connection is then read on', async () => {
    const connection = await new AMQPClient(`amqp://127.0.0.1:${use().broker.port}`).connect()
    const channel = await connection.channel()
    const { name } = await channel.queueDeclare(use().name('rollback'))
    let deliveries = 0
    await channel.basicConsume(name, { noAck: false }, () => void deliveries++)
    for (let i = 0; i < 200; i++) await channel.basicPublish('', name, 'm')
    await eventually('all are delivered', () => deliveries === 200)
    await channel.txSelect()
    await channel.basicAck(150, true)
    await channel.txRollback()
    await channel.basicAck(50, true)
    await channel.txCommit()
    await connection.close()
    const other = await use().channel()
    await eventually(
      'the rest is back',
      async () => (await other.checkQueue(name)).messageCount === 150,
    )
  })
})
