/** A script that publishes or takes one message after the other by the HTTP API, with `fetch`. */

import { filler, repeat } from './application-tasks.ts'
import { makeBody } from './bodies.ts'
import { ask } from './http-api.ts'
import type { Task } from './library-task.ts'
import { stockUp } from './library-task.ts'

const publish: Task = async (options, connection, work) => {
  const { run, size, vhost } = options
  const channel = await connection.createChannel()
  await channel.assertQueue(run)
  const path = `exchanges/${encodeURIComponent(vhost)}/amq.default/publish`
  const message = {
    routing_key: run,
    properties: { delivery_mode: 2, content_type: 'application/json' },
    payload: makeBody('json', size).toString(),
    payload_encoding: 'string',
  }
  return repeat(work, channel, run, async () => {
    const { routed } = JSON.parse(await ask(options, 'POST', path, message))
    if (routed !== true) throw new Error('a message was not routed')
  })
}

const get: Task = async (options, connection, work) => {
  const { run, vhost } = options
  await stockUp(options, work, await filler(connection, options))
  const path = `queues/${encodeURIComponent(vhost)}/${run}/get`
  const request = { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' }
  return repeat(work, await connection.createChannel(), run, async () => {
    const { length } = JSON.parse(await ask(options, 'POST', path, request))
    if (length !== 1 && work.rounds < work.stock) throw new Error('no message has come')
  })
}

export const httpTasks: Readonly<Record<string, Task>> = {
  'library-http-publish': publish,
  'library-http-get': get,
}
