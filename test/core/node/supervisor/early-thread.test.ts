import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import {
  dropEarlyThread,
  offerEarlyThread,
  startThread,
} from '../../../../core/node/supervisor/thread.ts'

const code = `import { parentPort, workerData } from 'node:worker_threads'
if (workerData) parentPort.postMessage('new: ' + workerData)
else parentPort.once('message', (data) => parentPort.postMessage('early: ' + data))`
const url = new URL(`data:text/javascript,${encodeURIComponent(code)}`)

const resourceLimits = { maxOldGenerationSizeMb: 100, maxYoungGenerationSizeMb: 3 }

function offer(): Worker {
  const worker = new Worker(url)
  offerEarlyThread({ url, worker, resourceLimits })
  onTestFinished(dropEarlyThread)
  return worker
}

function firstReport(entry: URL, limits = resourceLimits): Promise<unknown> {
  return new Promise((onReport, onEnd) =>
    startThread(limits, entry, 'test', 'data', { onReport, onEnd }),
  )
}

test('a thread that was started early is taken once, and only for its own entry', async () => {
  offer()
  expect(await firstReport(new URL(`${url};`))).toBe('new: data')
  expect(await firstReport(url)).toBe('early: data')
  expect(await firstReport(url)).toBe('new: data')
})

test('one that has ended is replaced', async () => {
  await offer().terminate()
  expect(await firstReport(url)).toBe('new: data')
})

test('one whose heap has other limits is replaced', async () => {
  offer()
  const limits = { ...resourceLimits, maxOldGenerationSizeMb: 50 }
  expect(await firstReport(url, limits)).toBe('new: data')
})

test('one that is not needed ends', async () => {
  const ended = once(offer(), 'exit')
  dropEarlyThread()
  await ended
})
