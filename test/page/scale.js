// Measures the management page in Chromium, on a broker with many queues and connections:
//   node test/page/scale.js [--queues 10000] [--connections 2000] [--seconds 600]
// Run `npm run build` first. The last number says for how long charts are watched for growing memory.

import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { connect } from 'amqplib'
import { chromium } from 'playwright-core'

const { values } = parseArgs({
  options: {
    queues: { type: 'string', default: '10000' },
    connections: { type: 'string', default: '2000' },
    seconds: { type: 'string', default: '600' },
  },
})
const [queues, connections, seconds] = [values.queues, values.connections, values.seconds].map(
  Number,
)
const [amqpPort, httpPort] = [35672, 35673]
const origin = `http://127.0.0.1:${httpPort}`
const authorization = `Basic ${Buffer.from('guest:guest').toString('base64')}`
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

const program = new URL('../../dist/core/main.js', import.meta.url)
const folder = mkdtempSync(join(tmpdir(), 'warren-page-'))
const settings = [
  `listeners.tcp.default=127.0.0.1:${amqpPort}`,
  `management.tcp.page=127.0.0.1:${httpPort}`,
  ...[
    'mqtt.listeners.tcp',
    'web_mqtt.tcp',
    'stomp.listeners.tcp',
    'web_stomp.tcp',
    'stream.listeners.tcp',
    'prometheus.tcp',
  ].map((name) => `${name}=none`),
]
const broker = spawn(
  process.execPath,
  [fileURLToPath(program), 'start', '-d', folder, ...settings.flatMap((each) => ['--set', each])],
  { stdio: ['ignore', 'ignore', 'inherit'] },
)
let browser
let publishing
try {
  await answering()
  await fill()
  browser = await chromium.launch({
    executablePath:
      process.env.WARREN_TEST_CHROMIUM ??
      ['/usr/bin/chromium-headless-shell', '/usr/bin/chromium'].find((path) => existsSync(path)),
    args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu'],
  })
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 } })
  const session = { user: { name: 'guest', tags: ['administrator'] }, authorization }
  await context.addInitScript(
    `sessionStorage.setItem('warren.session', ${JSON.stringify(JSON.stringify(session))})
    window.longTasks = []
    new PerformanceObserver((list) => {
      for (const { duration } of list.getEntries()) window.longTasks.push(Math.round(duration))
    }).observe({ entryTypes: ['longtask'] })`,
  )
  for (const address of ['', 'queues', 'queues/%2F/queue.1', 'connections', 'channels', 'topology'])
    await look(context, address)
  if (seconds > 0) await watchMemory(context)
} finally {
  clearInterval(publishing)
  await browser?.close()
  if (broker.kill()) await new Promise((resolve) => broker.once('exit', resolve))
  rmSync(folder, { recursive: true, force: true })
}
process.exit()

async function answering() {
  while (broker.exitCode === null) {
    const answer = await fetch(`${origin}/api/whoami`, { headers: { authorization } }).catch(
      () => {},
    )
    if (answer?.ok) return
    await pause(100)
  }
  throw new Error('the broker could not be started')
}

/** Declares the queues and opens the connections, some of which publish. */
async function fill() {
  const names = Array.from({ length: queues }, (_, i) => `queue.${i}`)
  const facts = { vhost: '/', durable: true, auto_delete: false, arguments: {} }
  const source = (i) => `exchange.${i % 200}`
  const body = JSON.stringify({
    queues: names.map((name) => ({ ...facts, name })),
    exchanges: names
      .slice(0, 200)
      .map((_, i) => ({ ...facts, name: source(i), type: 'topic', internal: false })),
    bindings: names.map((name, i) => ({
      ...{ vhost: '/', source: source(i), destination: name, destination_type: 'queue' },
      ...{ routing_key: `${name}.#`, arguments: {} },
    })),
  })
  const headers = { authorization, 'content-type': 'application/json' }
  const answer = await fetch(`${origin}/api/definitions`, { method: 'POST', headers, body })
  if (!answer.ok) throw new Error(await answer.text())
  const open = []
  for (let i = 0; i < connections; i += 50) {
    const some = Array.from({ length: Math.min(50, connections - i) }, () =>
      connect(`amqp://guest:guest@127.0.0.1:${amqpPort}`),
    )
    open.push(...(await Promise.all(some)))
  }
  if (open.length === 0) return
  const [channel] = await Promise.all(open.map((connection) => connection.createChannel()))
  publishing = setInterval(() => {
    for (let i = 0; i < Math.min(20, queues); i++)
      channel.publish(source(i), `queue.${i}.a`, Buffer.from('a'))
  }, 100)
}

/** Opens a page, scrolls through its list, and prints what that took. */
async function look(context, address) {
  const page = await context.newPage()
  // The page takes the time itself: a locator would run scripts of its own there, and count as a long task.
  await page.addInitScript(`window.content = new Promise((resolve) => {
    const look = () => document.querySelector('.figure, .topology a, .list tbody a')
      ? setTimeout(() => resolve(Math.round(performance.now())))
      : requestAnimationFrame(look)
    look()
  })`)
  await page.goto(`${origin}/#/${address}`)
  const contentMs = await page.evaluate('window.content')
  await pause(1000)
  const paint = await page.evaluate(
    "performance.getEntriesByName('first-contentful-paint')[0].startTime",
  )
  const opening = await page.evaluate('window.longTasks.splice(0)')
  await page.mouse.move(640, 500)
  for (let i = 0; i < 100; i++) await page.mouse.wheel(0, 400)
  await pause(500)
  const scrolling = await page.evaluate('window.longTasks.splice(0)')
  console.log(
    `${address || 'overview'}: first paint ${Math.round(paint)} ms, content ${contentMs} ms, ` +
      `long tasks while opening [${opening}], while scrolling [${scrolling}] ms`,
  )
  await page.close()
}

/** Prints the memory of a page with live charts, after each tenth of the time. */
async function watchMemory(context) {
  const page = await context.newPage()
  const tools = await context.newCDPSession(page)
  await page.goto(`${origin}/#/queues/%2F/queue.1`)
  for (let i = 1; i <= 10; i++) {
    await pause(seconds * 100)
    const { code, native, objects } = await heapOf(tools)
    const { jsEventListeners, nodes } = await tools.send('Memory.getDOMCounters')
    console.log(
      `after ${Math.round((seconds * i) / 10)} s: objects ${objects} KB, compiled code ${code} KB, ` +
        `browser's own ${native} KB, ${nodes} DOM nodes, ${jsEventListeners} listeners`,
    )
  }
}

/**
 * Compiled code is told apart, since it grows for many minutes while V8 optimises what runs once a second. The
 * browser's own memory includes the log of requests that it keeps for this script.
 */
async function heapOf(tools) {
  let text = ''
  const add = ({ chunk }) => {
    text += chunk
  }
  tools.on('HeapProfiler.addHeapSnapshotChunk', add)
  await tools.send('HeapProfiler.takeHeapSnapshot')
  tools.off('HeapProfiler.addHeapSnapshotChunk', add)
  const { nodes, snapshot } = JSON.parse(text)
  const {
    node_fields: fields,
    node_types: [types],
  } = snapshot.meta
  const sizes = { code: 0, native: 0, objects: 0 }
  for (let i = 0; i < nodes.length; i += fields.length) {
    const type = types[nodes[i]]
    sizes[type in sizes ? type : 'objects'] += nodes[i + fields.indexOf('self_size')]
  }
  return Object.fromEntries(
    Object.entries(sizes).map(([kind, size]) => [kind, Math.round(size / 1000)]),
  )
}
