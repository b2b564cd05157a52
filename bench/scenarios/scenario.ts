/** What a benchmark scenario is: a load shape and the figures read from it. */

import type { Target } from '../load/connection.ts'
import type { DeepProgress } from '../load/deep-run.ts'
import type { LoadOptions } from '../load/options.ts'
import type { LoadResult } from '../load/result.ts'
import type { Command, MemoryKind } from '../peers/broker.ts'
import type { BystanderRun } from '../runner/bystander.ts'

/** One row of the report. */
export type Metric = {
  readonly id: string
  readonly title: string
  readonly unit: Unit
  /** Which way is good, so that a reader (and the chart) need not guess. */
  readonly better: 'more' | 'less'
  /** The load of a round, counted from 0, whose CPU time it shows. Without any, the first metric has the first. */
  readonly load?: number
}

export type Unit = 'KB' | 'MB' | 'msg/s' | 'rounds/s' | 'req/s' | 'us' | 's' | 'x'

/** Values by metric id. */
export type Measurement = Readonly<Record<string, number>>

/** What a scenario may do to the broker it measures. */
export type ScenarioContext = {
  readonly quick: boolean
  /** This is the broker under test, not the one it is compared with. */
  readonly first: boolean
  /** Two builds of Warren are compared: other products have no part in it. */
  readonly comparesBuilds: boolean
  readonly target: Target
  /** The broker's own command line, if it is found. */
  readonly control: Command | undefined
  /** Runs the load generator; rejects if the run failed. Times default to the runner's. */
  load(options: Partial<LoadOptions>): Promise<LoadResult>
  /** Runs a load beside a client that waits for each of its own messages; `apart`: at another broker. */
  withBystander(options: Partial<LoadOptions>, apart: boolean): Promise<BystanderRun>
  /** Runs a deep load (`mode` is set), looking at the broker's memory all the while. */
  deep(options: Partial<LoadOptions>): Promise<DeepRun>
  /** Kills the broker and starts it again; seconds until it takes a connection. */
  restart(): Promise<number>
  /** Where a client library reaches the broker by AMQP. */
  url(): string
  /** Waits until the broker has had no load for so long. */
  rest(seconds: number): Promise<void>
  /** The memory of the broker; all that is resident unless `kind` is given. */
  megabytes(kind?: MemoryKind): number
  /** Rate of 16 B auto-ack messages this broker reached (measured once). */
  ownMax(): Promise<number>
  /** The same of the second broker, or a fixed rate where there is none. */
  peerMax(): Promise<number>
}

/** One look at a deep run. */
export type DeepSample = DeepProgress & { readonly megabytes: number | undefined }

export type DeepRun = { readonly result: LoadResult; readonly samples: readonly DeepSample[] }

/** A scenario; `run` is called once per round and broker, in turns. */
export type Scenario = {
  readonly name: string
  readonly metrics: readonly Metric[]
  /** Measures Warren under one or two settings instead of Warren with a peer. */
  readonly variants?: readonly [Variant, Variant?]
  /** Measured once, however many rounds are asked for: it is long, and says little of speed. */
  readonly once?: boolean
  run(context: ScenarioContext): Promise<Measurement>
}

export type Variant = {
  readonly label: string
  readonly args: readonly string[]
  readonly http?: boolean
  readonly tls?: boolean
}

/** A scenario whose only figure is deliveries per second of one load. */
export function throughputScenario(
  name: string,
  title: string,
  options: Partial<LoadOptions>,
): Scenario {
  return {
    name,
    metrics: [{ id: 'rate', title, unit: 'msg/s', better: 'more' }],
    run: async (context) => ({ rate: (await context.load(options)).deliveredPerS }),
  }
}

/** Runs a load and looks at the broker's memory all the while: the most of it, and the last. */
export async function watched(
  { load, megabytes }: ScenarioContext,
  options: Partial<LoadOptions>,
): Promise<{ readonly result: LoadResult; readonly peak: number; readonly last: number }> {
  let peak = 0
  let last = 0
  const timer = setInterval(() => {
    last = megabytes()
    peak = Math.max(peak, last)
  }, LOOK_MS)
  try {
    const result = await load(options)
    return { result, peak, last }
  } finally {
    clearInterval(timer)
  }
}

const LOOK_MS = 200

/** A figure that should be small. */
export function cost(id: string, title: string, unit: Unit): Metric {
  return { id, title, unit, better: 'less' }
}
