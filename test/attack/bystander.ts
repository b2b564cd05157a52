// The other client of an attacked broker, in a process of its own. It sends itself a message every 2 ms,
// whether or not the last one has come, so a stall counts for all the messages that it delays.

import { connect } from 'amqplib'

const connection = await connect(`amqp://127.0.0.1:${process.argv[2]}`, { noDelay: true })
const channel = await connection.createChannel()
const { queue } = await channel.assertQueue('', { exclusive: true })
const times: number[] = []
await channel.consume(
  queue,
  (message) => times.push(performance.now() - Number(message?.content)),
  { noAck: true },
)
setInterval(() => channel.sendToQueue(queue, Buffer.from(String(performance.now()))), 2)

// Each question is answered with the round trips since the last one, in milliseconds and sorted.
process.on('message', async () => {
  await channel.checkQueue(queue)
  process.send?.(times.splice(0).sort((a, b) => a - b))
})
