// Listeners on Unix sockets, and the wait before any listener opens.

import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'amqplib'
import { describe, expect, it, onTestFinished } from 'vitest'
import { externalBroker, startWarren, throughCluster } from '../support/broker.ts'
import { makeCertificates } from '../support/certificates.ts'
import { HttpApi } from '../support/http-api.ts'
import { eventually } from '../support/wait.ts'

function socketPath(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-unix-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, 'amqp.sock')
}

describe.skipIf(externalBroker() !== undefined || throughCluster)('a Unix socket', () => {
  it('replaces the file of a killed broker, serves guest after the delay, and goes at the stop', async () => {
    const [path, secure] = [socketPath(), socketPath()]
    const killed = 'net.createServer().listen(process.argv[1], () => process.kill(process.pid, 9))'
    spawnSync(process.execPath, ['-e', killed, path])
    expect(existsSync(path)).toBe(true)
    const certificates = makeCertificates('kim')
    onTestFinished(() => certificates.remove())
    const broker = await startWarren({
      listen: ['http'],
      settings: [
        `listeners.tcp.1=unix:${path}:0`,
        `listeners.ssl.1=local:${secure}:0`,
        `ssl_options.certfile=${certificates.serverCertFile}`,
        `ssl_options.keyfile=${certificates.serverKeyFile}`,
        'listeners.startup_delay=1',
        'gateways.amqp.workers=2',
      ],
    })
    onTestFinished(() => broker.stop())
    const timeOf = (text: string): number =>
      Date.parse(
        new RegExp(`^(\\S+ ?[\\d:.Z+-]*) .*${text}`, 'm').exec(
          broker.process?.output() ?? '',
        )?.[1] ?? '',
      )
    // Timers and the log round to whole milliseconds.
    expect(timeOf('listening: ') - timeOf('startup_delay')).toBeGreaterThan(900)

    const ca = readFileSync(certificates.caFile)
    const clients = [
      await connect('amqp://localhost', { path }),
      await connect('amqp://localhost', { path }),
      await connect('amqps://localhost', { path: secure, ca }),
    ]
    const channel = await clients[0]?.createConfirmChannel()
    await channel?.assertQueue('q')
    channel?.sendToQueue('q', Buffer.alloc(300_000, 7))
    await channel?.waitForConfirms()
    const got = await (await clients[2]?.createChannel())?.get('q')
    expect(got ? got.content.length : 0).toBe(300_000)
    const api = new HttpApi(broker, 'guest', 'guest')
    const listed: { name: string }[] = await eventually('all are listed', async () => {
      const { body } = await api.get('/connections')
      return body.length === 3 && body
    })
    expect(new Set(listed.map(({ name }) => name)).size).toBe(3)
    expect(listed).toContainEqual(
      expect.objectContaining({ peer_host: '127.0.0.1', host: `unix:${secure}`, ssl: true }),
    )

    await expect(startWarren({ settings: [`listeners.tcp.1=unix:${path}:0`] })).rejects.toThrow(
      /cannot listen on unix:.*EADDRINUSE/,
    )
    clients.push(await connect('amqp://localhost', { path }))
    await Promise.all(clients.map((client) => client.close()))
    await broker.stop()
    expect(existsSync(path)).toBe(false)
  })

  it('leaves another file at its path alone', async () => {
    const path = socketPath()
    writeFileSync(path, 'precious')
    await expect(startWarren({ settings: [`listeners.tcp.1=unix:${path}:0`] })).rejects.toThrow(
      'cannot listen on unix:',
    )
    expect(readFileSync(path, 'utf8')).toBe('precious')
  })
})
