/** Runs scenarios against several brokers in turns and gathers the values of each round. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { LoadOptions } from '../load/options.ts'
import type { LoadResult } from '../load/result.ts'
import type { Broker } from '../peers/broker.ts'
import { mainOfBuild, startWarren } from '../peers/warren.ts'
import type {
  DeepRun,
  DeepSample,
  Metric,
  Scenario,
  ScenarioContext,
  Variant,
} from '../scenarios/scenario.ts'
import { otherBuild } from './brokers.ts'
import { runBystander } from './bystander.ts'
import type { RunnerOptions } from './options.ts'
import type { Progress } from './progress.ts'
import { runLoad } from './run-load.ts'
import { median, medianRatio, spread } from './statistics.ts'

/** Rate taken for the peer's maximum where there is no peer: about RabbitMQ's on two cores. */
const PEER_MAX_WITHOUT_PEER = 40_000

/** What one broker has reached: the median of its rounds. */
export type Figure = {
  readonly label: string
  readonly value: number
  /** The first broker's figure divided by this one. */
  readonly ratio: number
  /** CPU time for a message or a round. */
  readonly brokerUs?: number
}

/** One metric of one scenario, finished. */
export type Row = {
  readonly scenario: string
  readonly metric: Metric
  /** That of the broker under test comes first. */
  readonly figures: readonly Figure[]
  /** CPU share of the generator while it drove the first broker. */
  readonly generatorCpuShare?: number
  /** How far the rounds of the first broker differ: see `spread`. */
  readonly spread?: number | undefined
}

/** A scenario that could not be measured. */
export type Failure = { readonly scenario: string; readonly label: string; readonly text: string }

export type Report = {
  readonly rows: readonly Row[]
  readonly failures: readonly Failure[]
}

/** A broker and what was learned of it. */
export type Subject = {
  readonly broker: Broker
  max: number | undefined
  /** When it was started, or its last load has ended. */
  idleSince: number
}

export function subjectOf(broker: Broker): Subject {
  return { broker, max: undefined, idleSince: performance.now() }
}

/** Measures `scenarios` one after the other. */
export async function measureAll(
  scenarios: readonly Scenario[],
  warren: Subject,
  peers: readonly Subject[],
  options: RunnerOptions,
  progress: Progress,
): Promise<Report> {
  const rows: Row[] = []
  const failures: Failure[] = []
  for (const [index, scenario] of scenarios.entries()) {
    progress.scenario(index, scenarios.length, scenario.name)
    let subjects: readonly Subject[]
    try {
      subjects = await brokersOf(scenario, warren, peers, options)
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error)
      failures.push({ scenario: scenario.name, label: warren.broker.label, text })
      progress.failed(warren.broker.label, text)
      continue
    }
    const session = new Session(scenario, options, progress, peers.at(-1), warren.broker)
    await session.run(subjects)
    rows.push(...session.rows(subjects))
    failures.push(...session.failures)
    if (subjects[0] !== warren) {
      for (const subject of subjects) await subject.broker.stop()
    }
  }
  return { rows, failures }
}

async function brokersOf(
  scenario: Scenario,
  warren: Subject,
  peers: readonly Subject[],
  options: RunnerOptions,
): Promise<readonly Subject[]> {
  const { variants } = scenario
  if (variants === undefined) return [warren, ...peers]
  const start = async ({ label, args, http, tls }: Variant, main?: string): Promise<Subject> =>
    subjectOf(await startWarren(label, args, main, http, tls))
  const [first, second] = variants
  const subjects = [await start(first)]
  // Two builds are compared under one setting, not two settings of one build.
  if (options.peer.kind === 'build')
    subjects.push(await start({ ...first, label: otherBuild }, mainOfBuild(options.peer.folder)))
  else if (second !== undefined) subjects.push(await start(second))
  return subjects
}

/** Ends the round of a broker that lacks what the scenario needs. */
class Lacking extends Error {}

/** The rounds of one scenario. */
class Session {
  readonly #scenario: Scenario
  readonly #options: RunnerOptions
  readonly #progress: Progress
  readonly #peer: Subject | undefined
  /** The main Warren, which is idle while a scenario runs on brokers of its own. */
  readonly #control: Broker
  /** Values by broker label, then metric id, one per round. */
  readonly #values: Map<string, Map<string, number[]>>
  readonly failures: Failure[]
  /** By broker label: the results of the loads of each round. */
  readonly #results: Map<string, LoadResult[][]>

  constructor(
    scenario: Scenario,
    options: RunnerOptions,
    progress: Progress,
    peer: Subject | undefined,
    control: Broker,
  ) {
    this.#scenario = scenario
    this.#options = options
    this.#progress = progress
    this.#peer = peer
    this.#control = control
    this.#values = new Map()
    this.failures = []
    this.#results = new Map()
  }

  async run(subjects: readonly Subject[]): Promise<void> {
    const rounds = this.#scenario.once === true ? 1 : this.#options.rounds
    for (let round = 0; round < rounds; round++) {
      // Each goes first in turn: later ones find warmer caches and a hotter processor.
      const first = round % subjects.length
      const order = [...subjects.slice(first), ...subjects.slice(0, first)]
      for (const subject of order) {
        if (this.failures.some(({ label }) => label === subject.broker.label)) continue
        await this.#round(subject, subject === subjects[0])
      }
    }
  }

  async #round(subject: Subject, first: boolean): Promise<void> {
    const { label } = subject.broker
    try {
      const results: LoadResult[] = []
      const measurement = await this.#scenario.run(this.#context(subject, first, results))
      this.#results.set(label, [...(this.#results.get(label) ?? []), results])
      this.#progress.measured(label, this.#scenario.metrics, measurement)
      const byMetric = this.#values.get(label) ?? new Map<string, number[]>()
      this.#values.set(label, byMetric)
      for (const { id } of this.#scenario.metrics) {
        byMetric.set(id, [...(byMetric.get(id) ?? []), measurement[id] ?? Number.NaN])
      }
    } catch (error) {
      if (error instanceof Lacking) return
      const text = error instanceof Error ? error.message : String(error)
      const lastWords = subject.broker.lastWords()
      this.failures.push({ scenario: this.#scenario.name, label, text })
      this.#progress.failed(label, lastWords === '' ? text : `${text}; it has ended:\n${lastWords}`)
      // The other scenarios need it. If it does not start, they will say so.
      if (lastWords !== '') await subject.broker.restart().catch(() => {})
    }
  }

  #context(subject: Subject, first: boolean, results: LoadResult[]): ScenarioContext {
    const { quick, seconds, warmup } = this.#options
    const { broker } = subject
    const load = async (options: Parameters<ScenarioContext['load']>[0]): Promise<LoadResult> => {
      if (broker.lacks?.(options)) throw new Lacking()
      const brokerPid = broker.pid?.() ?? 0
      const result = await runLoad({ ...broker.target, brokerPid, seconds, warmup, ...options })
      results.push(result)
      subject.idleSince = performance.now()
      return result
    }
    return {
      quick,
      first,
      comparesBuilds: this.#comparesBuilds(),
      target: broker.target,
      control: broker.control,
      load,
      withBystander: (options, apart) =>
        runBystander(apart ? this.#control.target : broker.target, () =>
          load({ ...options, brokerPid: 0 }),
        ),
      deep: (options) => this.#runDeep(subject, options),
      rest: (duration) =>
        sleep(Math.max(0, subject.idleSince + duration * 1000 - performance.now())),
      restart: async () => (await subject.broker.restart()) / 1000,
      url: () => `amqp://${subject.broker.target.host}:${subject.broker.target.port}`,
      megabytes: (kind) => subject.broker.megabytes(kind) ?? Number.NaN,
      ownMax: () => maxOf(subject, this.#options),
      peerMax: async () =>
        this.#peer === undefined ? PEER_MAX_WITHOUT_PEER : maxOf(this.#peer, this.#options),
    }
  }

  async #runDeep({ broker }: Subject, options: Partial<LoadOptions>): Promise<DeepRun> {
    if (broker.lacks?.(options)) throw new Lacking()
    const samples: DeepSample[] = []
    const result = await runLoad({ ...broker.target, ...options, mode: 'deep' }, (progress) =>
      samples.push({ ...progress, megabytes: broker.megabytes() }),
    )
    return { result, samples }
  }

  rows(subjects: readonly Subject[]): Row[] {
    const { metrics } = this.#scenario
    const namesLoads = metrics.some(({ load }) => load !== undefined)
    const rows = metrics.map((metric, index): Row => {
      const load = namesLoads || index > 0 ? metric.load : 0
      const ofLoad = (label: string, key: 'brokerUsEach' | 'generatorCpuShare'): number =>
        median((this.#results.get(label) ?? []).flatMap((round) => round[load ?? -1]?.[key] ?? []))
      const rounds = subjects.map(({ broker }) => this.#values.get(broker.label)?.get(metric.id))
      const firsts = rounds[0] ?? []
      const figures = subjects.map(({ broker: { label } }, i) => ({
        label,
        value: median(rounds[i] ?? []),
        ratio: medianRatio(firsts, rounds[i] ?? []),
        brokerUs: ofLoad(label, 'brokerUsEach'),
      }))
      return {
        scenario: this.#scenario.name,
        metric,
        figures,
        generatorCpuShare: ofLoad(figures[0]?.label ?? '', 'generatorCpuShare'),
        spread: spread(firsts),
      }
    })
    // What was measured of other products only is empty when two builds are compared.
    return this.#comparesBuilds()
      ? rows.filter((row) => !Number.isNaN(row.figures[0]?.value))
      : rows
  }

  #comparesBuilds(): boolean {
    return this.#options.peer.kind === 'build'
  }
}

/** Deliveries per second of the plainest stream, measured when first asked for. */
async function maxOf(subject: Subject, options: RunnerOptions): Promise<number> {
  if (subject.max === undefined) {
    const { seconds, warmup } = options
    const result = await runLoad({ ...subject.broker.target, seconds, warmup })
    subject.max = result.deliveredPerS
  }
  return subject.max
}
