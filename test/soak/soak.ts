// Repeats a cycle until the broker stops growing, or waits until it has given back the memory of a burst.

import { setTimeout as sleep } from 'node:timers/promises'
import { startIdentityProvider } from '../../bench/logins/identity-provider.ts'
import { httpBackendSettings, startWebService } from '../../bench/logins/web-service.ts'
import { startWarren } from '../support/broker.ts'
import { within } from '../support/wait.ts'
import type { Burst } from './bursts.ts'
import { Heaps, inspectedNodeOptions } from './heaps.ts'
import type { Cycle, Scenario } from './scenario.ts'
import { Application } from './scenario.ts'

export interface SoakOptions {
  readonly cyclesPerRound: number
  readonly roundsMax: number
  readonly settings: readonly string[]
  /** The beginning of the paths for heap snapshots of the threads that grow. */
  readonly snapshots?: string | undefined
  /** Is told the result so far after each round. */
  readonly onRound: (result: SoakResult) => void
}

export interface SoakResult {
  readonly cycles: number
  /** The threads that have not stopped growing, with their bytes for each cycle. */
  readonly growing: ReadonlyMap<string, number>
}

const applications = 16
/** Names are long, so that one which the broker keeps stands out from the noise. */
const nameLength = 100
const bytesPerCycleMax = 30
const roundsMin = 4
/** Pools of buffers and the code that a burst has loaded stay. */
const keptBytesMax = 12_000_000
/** What a thread takes that was started during a burst, before it has done anything. */
const newThreadBytes = 10_000_000
const burstRestSeconds = 15

export function soak(scenario: Scenario, options: SoakOptions): Promise<SoakResult> {
  return withBroker(options, async (startApplication, heaps) => {
    const cycles: Cycle[] = []
    for (let i = 0; i < (scenario.applications ?? applications); i++)
      cycles.push(await scenario(await startApplication(i)))
    return repeat(cycles, heaps, options)
  })
}

/** The burst counts as one cycle. */
export function soakBurst(burst: Burst, options: SoakOptions): Promise<SoakResult> {
  return withBroker(options, async (startApplication, heaps) => {
    const app = await startApplication(0)
    const before = await heaps.measure()
    await within('the burst ends', burst(app), 300_000)
    for (let second = 0; ; second++, await sleep(1000)) {
      const growing = new Map<string, number>()
      for (const [thread, bytes] of await heaps.measure()) {
        const kept = bytes - (before.get(thread) ?? newThreadBytes)
        if (kept > keptBytesMax) growing.set(thread, kept)
      }
      if (growing.size === 0 || second === burstRestSeconds) return { cycles: 1, growing }
    }
  })
}

async function withBroker(
  options: SoakOptions,
  measure: (
    startApplication: (index: number) => Promise<Application>,
    heaps: Heaps,
  ) => Promise<SoakResult>,
): Promise<SoakResult> {
  const provider = await startIdentityProvider()
  const service = await startWebService((path, { password }) =>
    path !== 'user' || password === 'external' ? 'allow' : 'deny',
  )
  const broker = await startWarren({
    env: { NODE_OPTIONS: inspectedNodeOptions },
    listen: ['mqtt', 'stomp', 'stream', 'http', 'http/web-mqtt', 'http/web-stomp'],
    settings: [
      ...['internal', 'oauth2', 'http'].map((name, i) => `auth_backends.${i + 1}=${name}`),
      ...provider.settings,
      ...httpBackendSettings(service),
      'stream.max_tracked_names=2000',
      ...options.settings,
    ],
  })
  const heaps = new Heaps()
  try {
    await heaps.attach(broker.process?.output() ?? '')
    const result = await measure(async (index) => {
      const app = await new Application(`app-${index}`, broker, provider).start()
      // The first request starts the thread that keeps statistics.
      await app.http('GET', '/overview')
      return app
    }, heaps)
    if (options.snapshots !== undefined)
      for (const thread of result.growing.keys())
        await heaps.writeSnapshot(thread, `${options.snapshots}-${thread}.heapsnapshot`)
    return result
  } catch (error) {
    throw new Error(`${error}\n${broker.process?.output().slice(-1000)}`, { cause: error })
  } finally {
    heaps.detach()
    provider.stop()
    service.stop()
    await broker.stop()
  }
}

async function repeat(
  cycles: readonly Cycle[],
  heaps: Heaps,
  { cyclesPerRound, roundsMax, onRound }: SoakOptions,
): Promise<SoakResult> {
  const rounds: Map<string, number>[] = []
  const steady = new Set<string>()
  const growing = new Map<string, number>()
  let done = 0
  while (rounds.length < roundsMin || (growing.size > 0 && rounds.length < roundsMax)) {
    const end = done + cyclesPerRound
    await Promise.all(
      cycles.map(async (cycle) => {
        while (done < end) await within('a cycle ends', cycle(`${done++}-`.padEnd(nameLength, 'n')))
      }),
    )
    const now = await heaps.measure()
    if (rounds.push(now) < roundsMin) continue
    growing.clear()
    for (const thread of now.keys()) {
      const growth = growthPerRound(rounds.map((round) => round.get(thread) ?? 0)) / cyclesPerRound
      if (growth <= bytesPerCycleMax) steady.add(thread)
      if (!steady.has(thread)) growing.set(thread, Math.round(growth))
    }
    onRound({ cycles: done, growing })
  }
  return { cycles: done, growing }
}

/**
 * How fast the peak has risen in the second half of the rounds. A shorter time would miss a table that doubles now
 * and then. Peaks are compared because a cache that is emptied when it is full goes up and down.
 */
function growthPerRound(sizes: readonly number[]): number {
  const half = Math.floor(sizes.length / 2)
  return (Math.max(...sizes) - Math.max(...sizes.slice(0, half))) / (sizes.length - half)
}
