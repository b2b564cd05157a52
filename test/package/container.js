// The image in place of RabbitMQ's. `container.sh` runs this.

import assert from 'node:assert/strict'
import { test } from 'node:test'
// biome-ignore lint/correctness/noUndeclaredDependencies: container.sh installs it.
import { RabbitMQContainer } from '@testcontainers/rabbitmq'
import { connect } from 'amqplib'

const image = process.env.IMAGE

class LockedDownContainer extends RabbitMQContainer {
  beforeContainerCreated() {
    Object.assign(this.hostConfig, { ReadonlyRootfs: true, CapDrop: ['ALL'] })
  }
}

async function start(context, container) {
  const started = await container.start()
  context.after(() => started.stop())
  return started
}

async function shell(container, command) {
  const { exitCode, output } = await container.exec(['sh', '-c', command])
  assert.equal(exitCode, 0, output)
  return output
}

test('keeps a message over a restart, unprivileged and with a read-only root', async (context) => {
  const container = await start(context, new LockedDownContainer(image))
  const connection = await connect(container.getAmqpUrl())
  const channel = await connection.createConfirmChannel()
  await channel.assertQueue('kept')
  channel.sendToQueue('kept', Buffer.from('hello'), { persistent: true })
  await channel.waitForConfirms()
  await connection.close()

  await container.restart({ timeout: 30_000 })
  await shell(container, 'rabbitmqctl await_startup && rabbitmq-diagnostics -q ping')
  assert.match(await shell(container, 'rabbitmqctl list_queues'), /^kept\t1/m)
  assert.match(await shell(container, 'cat /proc/1/status'), /^Uid:\t999/m)
  assert.match(await shell(container, 'cat /proc/1/limits'), /core file size +0 +0/)
})

test('creates the user and virtual host of RABBITMQ_DEFAULT_*', async (context) => {
  const environment = {
    RABBITMQ_DEFAULT_USER: 'app',
    RABBITMQ_DEFAULT_PASS: 's3cret',
    RABBITMQ_DEFAULT_VHOST: 'shop',
  }
  const container = await start(context, new RabbitMQContainer(image).withEnvironment(environment))
  const url = `${container.getAmqpUrl()}/shop`
  await (await connect(url.replace('//', '//app:s3cret@'))).close()
  await assert.rejects(connect(url), /ACCESS.REFUSED/)
})

test('reads rabbitmq.conf, which can keep guest out', async (context) => {
  const files = [
    { target: '/etc/rabbitmq/rabbitmq.conf', content: 'loopback_users.guest = true\n' },
  ]
  const container = await start(
    context,
    new RabbitMQContainer(image).withCopyContentToContainer(files),
  )
  await assert.rejects(connect(container.getAmqpUrl()), /ACCESS.REFUSED/)
})
