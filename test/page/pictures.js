// Takes the README's pictures of the management page, on a broker that a small shop keeps busy for two minutes:
//   node test/page/pictures.js
// Run `npm run build` first.

import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { connect } from 'amqplib'
import { chromium } from 'playwright-core'
import '../support/register-typescript.js'

const { startNode } = await import('../support/broker.ts')
const { chromiumPath } = await import('../support/tools.ts')

const broker = await startNode({ listen: ['http'], settings: ['cluster_name=warren@shop'] })

async function channelOf(name) {
  const clientProperties = { connection_name: name }
  const connection = await connect(`amqp://127.0.0.1:${broker.port}`, { clientProperties })
  // It ends with the broker.
  connection.on('error', () => {})
  return connection.createChannel()
}

/** Without `ms`, the worker acknowledges nothing. */
async function startWorker(name, queue, ms) {
  const channel = await channelOf(name)
  await channel.prefetch(2)
  await channel.consume(queue, (message) => {
    if (ms !== undefined) setTimeout(() => channel.ack(message), ms).unref()
  })
}

const shop = await channelOf('checkout')
for (const queue of ['orders', 'invoices', 'emails']) {
  await shop.assertQueue(queue)
  await shop.bindQueue(queue, 'amq.topic', 'order.*')
}
await startWorker('warehouse-1', 'orders', 250)
await startWorker('warehouse-2', 'orders', 250)
await startWorker('billing', 'invoices', 10)
await startWorker('mailer', 'emails')
let order = 0
const selling = setInterval(() => {
  shop.publish('amq.topic', 'order.placed', Buffer.from(JSON.stringify({ order: ++order })))
}, 22)

const browser = await chromium.launch({ executablePath: chromiumPath })
const origin = `http://127.0.0.1:${broker.portOf('http')}`

async function photograph(name, address, colorScheme) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, colorScheme })
  await page.goto(`${origin}/#/${address}`)
  await page.locator('input:not([type=password])').first().fill('guest')
  await page.locator('input[type=password]').fill('guest')
  await page.keyboard.press('Enter')
  await pause(120_000)
  const picture = new URL(`../../docs/pictures/${name}.png`, import.meta.url)
  await page.screenshot({ path: fileURLToPath(picture) })
}

await Promise.all([
  photograph('overview', '', 'light'),
  photograph('queue', 'queues/%2F/orders', 'dark'),
])
clearInterval(selling)
await browser.close()
await broker.stop()
process.exit()
