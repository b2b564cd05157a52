/** Runs scenarios against two brokers in turns and gathers the values of each round. */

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
} from '../scenarios/scenario.ts'
import { otherBuild, startBrokers } from './brokers.ts'
import { runBystander } from './bystander.ts'
import type { PeerChoice, RunnerOptions } from './options.ts'
import type { Progress } from './progress.ts'
import { runLoad } from './run-load.ts'
import { median, medianRatio, spread } from './statistics.ts'

/** Rate taken for the peer's maximum where there is no peer: about RabbitMQ's on two cores. */
const PEER_MAX_WITHOUT_PEER = 40_000

/** One metric of one scenario, finished. */
export type Row = {
  readonly scenario: string
  readonly metric: Metric
  readonly labels: readonly [string, string | undefined]
  readonly first: number
  readonly second: number | undefined
  readonly ratio: number | undefined
  /** Whether the target was met; undefined without a target or without what it needs. */
  readonly met: boolean | undefined
  /** Largest CPU share of the generator while it drove the first broker. */
  readonly generatorCpuShare: number
  /** How far the rounds of the first broker differ: see `spread`. */
  readonly spread?: number | undefined
  /** CPU time of each broker for a message or a round, in the first load of the scenario. */
  readonly brokerUs?: readonly number[]
}

/** A scenario that could not be measured. */
export type Failure = { readonly scenario: string; readonly label: string; readonly text: string }

/** The deep runs of a scenario, by broker. */
export type Drawing = {
  readonly file: string
  readonly title: string
  readonly runs: readonly { readonly label: string; readonly samples: readonly DeepSample[] }[]
}

export type Report = {
  readonly rows: readonly Row[]
  readonly failures: readonly Failure[]
  readonly drawings: readonly Drawing[]
}

/** A broker and what was learned of it. */
export type Subject = { readonly broker: Broker; max: number | undefined }

/** Measures `scenarios` one after the other. */
export async function measureAll(
  scenarios: readonly Scenario[],
  warren: Subject,
  peer: Subject | undefined,
  options: RunnerOptions,
  progress: Progress,
): Promise<Report> {
  const rows: Row[] = []
  const failures: Failure[] = []
  const drawings: Drawing[] = []
  for (const [index, scenario] of scenarios.entries()) {
    progress.scenario(index, scenarios.length, scenario.name)
    let pair: readonly Subject[]
    try {
      pair = await brokersOf(scenario, warren, peer, options, progress)
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error)
      failures.push({ scenario: scenario.name, label: warren.broker.label, text })
      progress.failed(warren.broker.label, text)
      continue
    }
    const session = new Session(scenario, options, progress, peer, warren.broker)
    await session.run(pair)
    rows.push(...session.rows(pair))
    failures.push(...session.failures)
    drawings.push(...session.drawings())
    if (pair[0] !== warren) {
      for (const subject of pair) await subject.broker.stop()
    }
  }
  return { rows, failures, drawings }
}

async function brokersOf(
  scenario: Scenario,
  warren: Subject,
  peer: Subject | undefined,
  options: RunnerOptions,
  progress: Progress,
): Promise<readonly Subject[]> {
  if (scenario.http === true) return startWithHttp(options, progress)
  if (scenario.variants === undefined) return peer === undefined ? [warren] : [warren, peer]
  if (options.peer.kind === 'build') {
    // Two builds are compared under one setting, not two settings of one build.
    const { label, args, tls } = scenario.variants[0]
    const other = await startWarren(otherBuild, args, mainOfBuild(options.peer.folder), false, tls)
    return [await startWarren(label, args, undefined, false, tls), other].map((broker) => ({
      broker,
      max: undefined,
    }))
  }
  const subjects: Subject[] = []
  for (const variant of scenario.variants) {
    if (variant === undefined) continue
    const { label, args, tls } = variant
    subjects.push({ broker: await startWarren(label, args, undefined, false, tls), max: undefined })
  }
  return subjects
}

async function startWithHttp(
  options: RunnerOptions,
  progress: Progress,
): Promise<readonly Subject[]> {
  const brokers: Broker[] = []
  try {
    await startBrokers(options, progress, brokers, true)
  } catch (error) {
    for (const broker of brokers) await broker.stop()
    throw error
  }
  return brokers.map((broker) => ({ broker, max: undefined }))
}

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
  /** The last deep run of each broker. */
  readonly #deep: Map<string, readonly DeepSample[]>
  /** CPU time for a message by broker label, one per round. */
  readonly #brokerUs: Map<string, number[]>
  #generatorCpuShare: number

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
    this.#deep = new Map()
    this.#brokerUs = new Map()
    this.#generatorCpuShare = 0
  }

  async run(subjects: readonly Subject[]): Promise<void> {
    const rounds = this.#scenario.once === true ? 1 : this.#options.rounds
    for (let round = 0; round < rounds; round++) {
      // Each goes first in turn: the second one finds warmer caches and a hotter processor.
      const order = round % 2 === 0 ? subjects : subjects.toReversed()
      for (const subject of order) {
        if (this.failures.some(({ label }) => label === subject.broker.label)) continue
        await this.#round(subject, subject === subjects[0])
      }
    }
  }

  async #round(subject: Subject, first: boolean): Promise<void> {
    const { label } = subject.broker
    try {
      const measurement = await this.#scenario.run(this.#context(subject, first))
      this.#progress.measured(label, this.#scenario.metrics, measurement)
      const byMetric = this.#values.get(label) ?? new Map<string, number[]>()
      this.#values.set(label, byMetric)
      for (const { id } of this.#scenario.metrics) {
        byMetric.set(id, [...(byMetric.get(id) ?? []), measurement[id] ?? Number.NaN])
      }
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error)
      const lastWords = subject.broker.lastWords()
      this.failures.push({ scenario: this.#scenario.name, label, text })
      this.#progress.failed(label, lastWords === '' ? text : `${text}; it has ended:\n${lastWords}`)
    }
  }

  #context(subject: Subject, first: boolean): ScenarioContext {
    const { quick, seconds, warmup } = this.#options
    const { broker } = subject
    let loads = 0
    const load = async (options: Parameters<ScenarioContext['load']>[0]): Promise<LoadResult> => {
      const brokerPid = broker.pid?.() ?? 0
      const result = await runLoad({ ...broker.target, brokerPid, seconds, warmup, ...options })
      if (++loads === 1 && result.brokerUsEach !== undefined) {
        const before = this.#brokerUs.get(broker.label) ?? []
        this.#brokerUs.set(broker.label, [...before, result.brokerUsEach])
      }
      if (first) {
        this.#generatorCpuShare = Math.max(this.#generatorCpuShare, result.generatorCpuShare)
      }
      return result
    }
    return {
      quick,
      first,
      comparesBuilds: this.#comparesBuilds(),
      load,
      withBystander: (options, apart) =>
        runBystander(apart ? this.#control.target : broker.target, () =>
          load({ ...options, brokerPid: 0 }),
        ),
      deep: (options) => this.#runDeep(subject, options),
      restart: async () => (await subject.broker.restart()) / 1000,
      url: () => `amqp://${subject.broker.target.host}:${subject.broker.target.port}`,
      megabytes: () => subject.broker.megabytes() ?? Number.NaN,
      ownMax: () => maxOf(subject, this.#options),
      peerMax: async () =>
        this.#peer === undefined ? PEER_MAX_WITHOUT_PEER : maxOf(this.#peer, this.#options),
    }
  }

  async #runDeep({ broker }: Subject, options: Partial<LoadOptions>): Promise<DeepRun> {
    const samples: DeepSample[] = []
    const result = await runLoad({ ...broker.target, ...options, mode: 'deep' }, (progress) =>
      samples.push({ ...progress, megabytes: broker.megabytes() }),
    )
    this.#deep.set(broker.label, samples)
    return { result, samples }
  }

  drawings(): Drawing[] {
    const { drawnAs, metrics } = this.#scenario
    if (drawnAs === undefined || this.#deep.size === 0) return []
    const runs = [...this.#deep].map(([label, samples]) => ({ label, samples }))
    return [{ file: drawnAs, title: metrics[0]?.title ?? '', runs }]
  }

  rows(subjects: readonly Subject[]): Row[] {
    const [first, second] = subjects.map(({ broker }) => broker.label)
    if (first === undefined) return []
    const brokerUs = subjects.map(({ broker }) => median(this.#brokerUs.get(broker.label) ?? []))
    const rows = this.#scenario.metrics.map((described, index): Row => {
      const metric = withTargetFor(this.#options.peer, described)
      const firsts = this.#values.get(first)?.get(metric.id) ?? []
      const seconds = second === undefined ? [] : (this.#values.get(second)?.get(metric.id) ?? [])
      const value = median(firsts)
      const ratio = seconds.length === 0 ? undefined : medianRatio(firsts, seconds)
      return {
        scenario: this.#scenario.name,
        metric,
        labels: [first, second],
        first: value,
        second: seconds.length === 0 ? undefined : median(seconds),
        ratio,
        met: targetMet(metric, value, ratio),
        generatorCpuShare: this.#generatorCpuShare,
        spread: spread(firsts),
        brokerUs: index === 0 ? brokerUs : [],
      }
    })
    // What was measured of other products only is empty when two builds are compared.
    return this.#comparesBuilds() ? rows.filter((row) => !Number.isNaN(row.first)) : rows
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

function withTargetFor({ kind }: PeerChoice, metric: Metric): Metric {
  const { target, lavinmqTarget, ...plain } = metric
  // The targets are about other products, not about an older build.
  if (kind === 'build') return plain
  if (kind !== 'lavinmq' || target?.of === 'value') return metric
  return lavinmqTarget === undefined ? plain : { ...plain, target: lavinmqTarget }
}

function targetMet(metric: Metric, value: number, ratio: number | undefined): boolean | undefined {
  const { target } = metric
  if (target === undefined) return undefined
  const measured = target.of === 'ratio' ? ratio : value
  if (measured === undefined || Number.isNaN(measured)) return undefined
  return measured >= (target.atLeast ?? -Infinity) && measured <= (target.atMost ?? Infinity)
}
