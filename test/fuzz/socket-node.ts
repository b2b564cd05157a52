// A node with real listeners on loopback, for the targets whose code lies in front of the sessions. It is
// the broker for tests without links, so no input can make it connect anywhere.

import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { TestClock } from '../../core/embedded/clock.ts'
import { acquireMemory, releaseMemory } from '../../core/embedded/memory.ts'
import type { NodeParts } from '../../core/embedded/node.ts'
import { EmbeddedNode } from '../../core/embedded/node.ts'
import { configOf } from '../../core/embedded/settings.ts'
import { nextRound, pause } from '../../core/embedded/waiting.ts'
import { listen } from '../../gateways/embedded/index.ts'
import { importSteps, runSteps } from '../../shared/definitions/import.ts'
import { readDefinitions } from '../../shared/definitions/reader.ts'
import { createLog } from '../../shared/log.ts'
import { password } from './input.ts'

/** Rounds of the event loop, since a limit of time would also pass while the process is suspended. */
const roundsMax = 3000
const quickRounds = 100

export class SocketNode {
  readonly node: EmbeddedNode
  private readonly parts: NodeParts
  private readonly failures: unknown[]

  private constructor(parts: NodeParts, failures: unknown[]) {
    this.parts = parts
    this.failures = failures
    this.node = new EmbeddedNode(parts, new TestClock({ clock: 'running' }))
    this.node.gateways.startLinks = () => {}
    process.on('uncaughtException', this.onUncaught)
  }

  static async start(settings: Record<string, string>): Promise<SocketNode> {
    const failures: unknown[] = []
    const log = createLog((_level, msg, fields) => {
      if (fields?.['code'] === 'internal_error') failures.push(`${msg}: ${fields['reason']}`)
    })
    const config = configOf({ settings: { default_pass: password, ...settings } })
    const listeners = await listen(config, log)
    return new SocketNode({ ...acquireMemory(), config, log, listeners }, failures)
  }

  async declare(json: object): Promise<void> {
    const steps = importSteps(readDefinitions(json).definitions)
    const refused = await runSteps(steps, (command) => this.node.command(command))
    if (refused !== undefined) throw new Error(`${refused.label}: ${refused.error.text}`)
  }

  dial(protocol: string, onText: (text: string) => void): Socket {
    const port =
      this.parts.listeners.addresses.find((each) => each.protocol === protocol)?.port ?? 0
    return connect({ host: '127.0.0.1', port, noDelay: true })
      .setEncoding('latin1')
      .on('data', onText)
      .on('error', () => {})
  }

  /** Lets the node work. Throws if it fails, or if `isDone` never holds. */
  async until(what: string, isDone: (round: number) => boolean): Promise<void> {
    for (let round = 0; round < roundsMax; round++) {
      await (round < quickRounds ? nextRound() : pause())
      if (this.failures.length > 0) throw this.failures[0]
      if (isDone(round)) return
    }
    throw new Error(`timeout: ${what}`)
  }

  async close(): Promise<void> {
    this.parts.listeners.close()
    try {
      await this.node.gateways.shutdown()
      this.node.stop()
    } catch {
      // A shard that has crashed may throw again.
      this.node.isStopped = true
    }
    await pause()
    releaseMemory(this.parts)
    process.off('uncaughtException', this.onUncaught)
  }

  private readonly onUncaught = (error: unknown): void => void this.failures.push(error)
}
