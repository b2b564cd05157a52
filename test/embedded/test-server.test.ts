import { connect } from 'amqplib'
import { afterAll, describe, expect, it } from 'vitest'
import { runProgram } from '../support/program.ts'
import { main, runWarren } from '../support/run-warren.ts'
import { eventually } from '../support/wait.ts'
import { amqpClient } from './test-broker.ts'

const args = [main, 'test-server', '--ephemeral']
const server = runProgram(process.execPath, [...args, '--json', '--manual-clock'], {})
afterAll(server.stop)
await eventually('the URLs are printed', () => server.lines().length > 0)
const urls = JSON.parse(server.lines().join('')) as { amqp: string; control: string }

async function call(request: string, body?: object, headers = {}): Promise<[number, unknown]> {
  const [method = '', path] = request.split(' ')
  const response = await fetch(urls.control + path, { method, headers, body: JSON.stringify(body) })
  return [response.status, await response.json()]
}

describe('warren test-server', () => {
  it('gives another process the clock, faults and a look into queues', async () => {
    const { channel, send } = await amqpClient(urls.amqp, 'a/b')
    expect(await call('POST /faults/refuseConfirms', { queue: 'a/b' })).toEqual([200, { id: 1 }])
    send('a/b', 'refused')
    await expect(channel.waitForConfirms()).rejects.toThrow('nacked')
    expect(await call('GET /faults/1')).toEqual([200, { hits: 1 }])
    await call('DELETE /faults/1')
    channel.sendToQueue('a/b', Buffer.of(255), { expiration: 1000 })
    await channel.waitForConfirms()
    await call('POST /clock/advance', { duration: 999 })
    expect(await call('GET /queues/a%2Fb/messages')).toMatchObject([
      200,
      [{ body: '/w==', bodyEncoding: 'base64' }],
    ])
    const wait = (): Promise<unknown> => call('POST /queues/a%2Fb/wait', { ready: 0, timeout: 1 })
    expect(await wait()).toEqual([
      409,
      { error: expect.stringContaining('{"ready":0} does not hold') },
    ])
    await call('POST /clock/advance', { duration: '1ms' })
    expect(await wait()).toEqual([200, {}])
    await channel.close()
    await call('POST /reset')
    expect(await call('GET /queues')).toEqual([200, []])
  })

  it('refuses mistakes and web pages', async () => {
    const answers = await Promise.all([
      call('POST /clock/advance', {}),
      call('GET /published?exchnage=a'),
      call('GET /nothing'),
      call('POST /reset', {}, { origin: 'https://example.com' }),
    ])
    expect(answers.map(([status]) => status)).toEqual([400, 400, 404, 403])
    expect(await runWarren([...args.slice(1), '--set', 'heartbeat=often'])).toMatchObject({
      code: 2,
      out: '',
    })
  })

  it('prints its URL, and stops when its parent has ended', async () => {
    const parent = runProgram(
      'sh',
      ['-c', '"$@" & wait', 'sh', process.execPath, ...args, '--print-url'],
      {},
    )
    await eventually('the URL is printed', () => parent.lines().length > 0)
    const connection = await connect(parent.lines().join('\n'))
    const closed = new Promise((resolve) => connection.once('close', resolve))
    await parent.stop()
    expect(String(await closed)).toContain('CONNECTION_FORCED')
  })
})
