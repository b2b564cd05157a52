// Programs that send a message to a queue, for who has none yet.

import type { VNode } from 'preact'
import { useLive } from '../../api/live.ts'
import type { Overview } from '../../api/types.ts'
import { CodeExample } from '../../parts/code-example.tsx'

export function FirstMessage({ queue }: { readonly queue: string }): VNode {
  const { data } = useLive<Overview>('overview?columns=listeners', 30)
  const port = data?.listeners?.find(({ protocol }) => protocol === 'amqp')?.port ?? 5672
  const url = `amqp://guest:guest@${location.hostname}:${port}`
  const name = JSON.stringify(queue)
  const code = {
    JavaScript: `// npm install amqplib
import { connect } from 'amqplib'

const connection = await connect('${url}')
const channel = await connection.createConfirmChannel()
await channel.assertQueue(${name})
channel.sendToQueue(${name}, Buffer.from('Hello!'))
await channel.waitForConfirms()
await connection.close()`,
    Python: `# pip install "pika>=1.5"
import pika

with pika.Connection(pika.URLParameters('${url}')) as connection:
    channel = connection.channel()
    channel.queue_declare(queue=${name}, durable=True)
    channel.basic_publish(exchange='', routing_key=${name}, body=b'Hello!')`,
    Go: `// go get github.com/rabbitmq/amqp091-go
connection, _ := amqp.Dial("${url}")
channel, _ := connection.Channel()
channel.QueueDeclare(${name}, true, false, false, false, nil)
channel.Publish("", ${name}, false, false, amqp.Publishing{Body: []byte("Hello!")})
connection.Close()`,
  }
  return <CodeExample code={code} />
}
