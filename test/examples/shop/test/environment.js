// The broker of the tests: Warren in this process, or the RabbitMQ that RABBITMQ_URL names.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createBroker } from 'warren-broker'

const { RABBITMQ_URL, RABBITMQ_API = 'http://localhost:15672', HOUR_MS = 2000 } = process.env

export const environment = RABBITMQ_URL === undefined ? await warren() : rabbitmq()

async function warren() {
  const broker = await createBroker()
  return {
    url: broker.url,
    hour: 3_600_000,
    passHours: (hours) => broker.clock.advance(`${hours}h`),
    idle: broker.idle,
    reset: broker.reset,
    close: broker.close,
  }
}

function rabbitmq() {
  const vhost = `shop-${randomUUID()}`
  const url = new URL(vhost, RABBITMQ_URL)
  const login = decodeURIComponent(`${url.username}:${url.password}`)
  const headers = { authorization: `Basic ${btoa(login)}`, 'content-type': 'application/json' }
  const changeVhost = async (method) => {
    const { ok, status } = await fetch(`${RABBITMQ_API}/api/vhosts/${vhost}`, { method, headers })
    if (!ok && status !== 404) throw new Error(`${method} of the virtual host: status ${status}`)
  }
  return {
    url: url.href,
    hour: Number(HOUR_MS),
    passHours: (hours) => sleep(hours * HOUR_MS),
    idle: () => sleep(HOUR_MS / 5),
    reset: () => changeVhost('DELETE').then(() => changeVhost('PUT')),
    close: () => changeVhost('DELETE'),
  }
}
