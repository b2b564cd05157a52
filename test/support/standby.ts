// A standby as a process of its own, the distant link to its primary, and a ledger of what the primary has confirmed.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ConfirmChannel } from 'amqplib'
import { expect } from 'vitest'
import type { WarrenProcess } from './broker.ts'
import { runWarren as spawnWarren, waitUntilReady } from './broker.ts'
import { freePort } from './free-port.ts'
import { announcedPorts, freeListener } from './listeners.ts'
import { Metrics } from './metrics.ts'
import type { Outcome } from './run-warren.ts'
import { runWarren } from './run-warren.ts'
import { eventually, pause } from './wait.ts'

export const standbySecret = 'standby.secret=only for these two sites'
const delayMs = 50

/** Delays all bytes in both directions. */
export class DistantLink {
  port = 0
  /** What has gone to the standby. */
  bytes = 0
  /** The link is cut when so many bytes have. */
  cutAt: number = Number.POSITIVE_INFINITY
  isCut = false
  private readonly target: number
  private readonly sockets: Set<Socket> = new Set()
  private readonly server = createServer({ noDelay: true }, (standby) => this.accept(standby))

  constructor(target: number) {
    this.target = target
  }

  async open(): Promise<this> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening')
    this.port = (this.server.address() as AddressInfo).port
    return this
  }

  cut(): void {
    this.isCut = true
    for (const socket of this.sockets) socket.destroy()
  }

  mend(): void {
    this.isCut = false
    this.cutAt = Number.POSITIVE_INFINITY
  }

  close(): void {
    this.cut()
    this.server.close()
  }

  private accept(standby: Socket): void {
    if (this.isCut) return void standby.destroy()
    const primary = connect({ port: this.target, host: '127.0.0.1', noDelay: true })
    primary.on('data', ({ length }) => {
      this.bytes += length
      if (this.bytes >= this.cutAt) this.cut()
    })
    this.pass(standby, primary)
    this.pass(primary, standby)
  }

  private pass(from: Socket, to: Socket): void {
    this.sockets.add(from.on('error', () => {}))
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), delayMs))
    from.on('close', () => {
      this.sockets.delete(from)
      setTimeout(() => to.destroySoon(), delayMs)
    })
  }
}

export interface Promotion {
  readonly lag_seconds: number
  readonly complete_until: string
  readonly primary_stopped: boolean
}

export function standbyCommand(dataDir: string, ...words: string[]): Promise<Outcome> {
  return runWarren(['standby', ...words, '--data-dir', dataDir])
}

export class TestStandby {
  readonly host = '127.0.0.1'
  readonly dataDir: string = mkdtempSync(join(tmpdir(), 'warren-standby-'))
  process: WarrenProcess | undefined
  private readonly settings: readonly string[]
  private monitorPort = 0

  constructor(...primaries: readonly { readonly port: number }[]) {
    this.settings = [
      `standby.primary=${primaries.map(({ port }) => `127.0.0.1:${port}`)}`,
      standbySecret,
      ...['amqp', 'mqtt', 'stream', 'http'].map(freeListener),
    ]
  }

  get output(): string {
    return this.process?.output() ?? ''
  }

  /** It can be asked after `serves`. */
  portOf(protocol: string): number {
    return announcedPorts(this.output).get(protocol) as number
  }

  /** Resolves when it follows, serves or has ended. */
  async start(...more: string[]): Promise<void> {
    this.monitorPort = await freePort()
    const all = [...this.settings, `prometheus.tcp.local=127.0.0.1:${this.monitorPort}`, ...more]
    const settings = all.flatMap((each) => ['--set', each])
    this.process = spawnWarren(['start', '--data-dir', this.dataDir, ...settings])
    await this.prints(/serves no clients|startup complete|^warren: /m)
  }

  async prints(text: RegExp): Promise<void> {
    await this.until(`it prints ${text}`, () => text.test(this.output))
  }

  serves(): Promise<void> {
    return waitUntilReady(this.process as WarrenProcess)
  }

  async health(): Promise<number> {
    return (await fetch(`http://127.0.0.1:${this.monitorPort}/health`)).status
  }

  async metric(name: string): Promise<number> {
    const answer = await fetch(`http://127.0.0.1:${this.monitorPort}/metrics`)
    return new Metrics(await answer.text()).value(`warren_standby_${name}`) as number
  }

  /** Waits until its lag says that it has all that is confirmed by now. */
  async catchesUp(): Promise<void> {
    const since = performance.now()
    await this.until('it catches up', async () => {
      const waited = (performance.now() - since) / 1000
      return (await this.metric('lag_seconds')) < waited
    })
  }

  async promote(...options: string[]): Promise<Promotion> {
    const before = Date.now()
    const { out, err } = await standbyCommand(this.dataDir, 'promote', '--json', ...options)
    expect(err).toBe('')
    const promotion: Promotion = JSON.parse(out)
    // The lag is counted from the moment that it names.
    const reportedAt = Date.parse(promotion.complete_until) + 1000 * promotion.lag_seconds
    if (!promotion.primary_stopped) expect(reportedAt).toBeGreaterThanOrEqual(before)
    return promotion
  }

  async kill(): Promise<void> {
    this.process?.kill('SIGKILL')
    await this.process?.exited
  }

  async remove(): Promise<void> {
    await this.kill()
    rmSync(this.dataDir, { recursive: true, force: true })
  }

  private async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    await eventually(what, condition).catch((error: Error) => {
      throw new Error(`${error.message}; the standby has printed:\n${this.output}`)
    })
  }
}

/** Publishes numbered messages, and notes when each is confirmed. */
export class Ledger {
  readonly confirmed: { readonly queue: string; readonly body: string; readonly at: number }[] = []
  private readonly queues: readonly string[]
  private sent = 0

  constructor(queues: readonly string[]) {
    this.queues = queues
  }

  /** Sends so many to each queue. */
  async publish(channel: ConfirmChannel, count: number, bytes = 0): Promise<void> {
    for (let round = 0; round < count; round++) {
      for (const queue of this.queues) {
        const body = String(this.sent++)
        channel.sendToQueue(
          queue,
          Buffer.from(body.padEnd(bytes)),
          { persistent: true },
          (error) => {
            if (!error) this.confirmed.push({ queue, body, at: Date.now() })
          },
        )
      }
    }
    await channel.waitForConfirms()
  }

  /** Goes on until the broker refuses or is gone. */
  async keepPublishing(channel: ConfirmChannel, bytes = 0): Promise<void> {
    try {
      for (;;) {
        await this.publish(channel, 2, bytes)
        await pause(10)
      }
    } catch {
      // That is its end.
    }
  }

  /** Expects all that was confirmed before `until` in the queues, in order. Returns what they have. */
  async check(channel: ConfirmChannel, until: number): Promise<Set<string>> {
    const all = new Set<string>()
    for (const queue of this.queues) {
      const found = new Set(await takeAll(channel, queue))
      const due = this.confirmed.filter((each) => each.queue === queue && each.at < until)
      expect(due.length).toBeGreaterThan(0)
      expect(due.filter(({ body }) => !found.has(body))).toEqual([])
      expect([...found]).toEqual([...found].sort((one, other) => Number(one) - Number(other)))
      for (const body of found) all.add(body)
    }
    return all
  }
}

export async function takeAll(channel: ConfirmChannel, queue: string): Promise<string[]> {
  const { messageCount } = await channel.checkQueue(queue)
  const bodies: string[] = []
  const { consumerTag } = await channel.consume(
    queue,
    (message) => bodies.push(String(message?.content).trimEnd()),
    { noAck: true },
  )
  await eventually(`${queue} is empty`, () => bodies.length >= messageCount)
  await channel.cancel(consumerTag)
  return bodies
}
