// The broker for tests as users get it: by the name of the package, in a project of their own.

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { runProgram } from '../support/program.ts'
import { root } from '../support/source-tree.ts'

const project = mkdtempSync(join(tmpdir(), 'warren-project-'))
const scratch = join(project, 'tmp')
for (const name of ['src', 'test', 'package.json']) {
  cpSync(`${root}test/examples/shop/${name}`, join(project, name), { recursive: true })
}
for (const folder of [scratch, join(project, 'node_modules')]) mkdirSync(folder)
symlinkSync(root, join(project, 'node_modules/warren-broker'))
symlinkSync(`${root}node_modules/amqplib`, join(project, 'node_modules/amqplib'))
afterAll(() => rmSync(project, { recursive: true }))

function run(file: string, source?: string): Promise<string[]> {
  if (source !== undefined) writeFileSync(join(project, file), source)
  const args = ['--test-reporter=tap', join(project, file)]
  return runProgram(process.execPath, args, { TMPDIR: scratch }).done()
}

describe('a project that uses createBroker', () => {
  it('passes the 50 tests of the sample', async () => {
    expect(await run('test/shop.test.js')).toContain('# pass 50')
  })

  it('passes the example of the documentation', async () => {
    const page = readFileSync(`${root}docs/start/testing.md`, 'utf8')
    expect(await run('offers.test.mjs', /```js\n(.*?)```/s.exec(page)?.[1])).toContain('# pass 2')
  })

  it('has no socket, timer, thread, file or output after close, whatever was open', async () => {
    const source = `
      const { createHook } = require('node:async_hooks')
      const { connect } = require('node:net')
      const open = new Map()
      const init = (id, type) => /TCP(SERVER)?WRAP|Timeout|WORKER|MESSAGEPORT/.test(type) && open.set(id, new Error(type).stack)
      createHook({ init, destroy: (id) => open.delete(id) }).enable()
      require('warren-broker').createBroker().then(async (broker) => {
        const socketTo = (url) => connect(new URL(url).port, '127.0.0.1').on('error', () => {}).resume()
        for (const url of Object.values(broker.urls)) if (url !== '') socketTo(url)
        const channel = await (await require('amqplib').connect(broker.url)).createChannel()
        await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } })
        channel.sendToQueue('s', Buffer.from('a'))
        const events = socketTo(broker.urls.http)
        events.write('GET /api/events HTTP/1.1\\r\\nhost: a\\r\\nauthorization: Basic ' + btoa('guest:guest') + '\\r\\n\\r\\n')
        await require('node:events').once(events, 'data')
        await broker.close()
      })
      // Node.js keeps a timer of its own for the date in HTTP answers.
      process.on('exit', () => console.log([...open.values()].filter((stack) => !stack.includes('utcDate'))))`
    expect(await run('close.cjs', source)).toEqual(['[]'])
    expect(readdirSync(scratch)).toEqual([])
  })
})
