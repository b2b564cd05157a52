/** Measures two clusters in turns. */

import { once } from 'node:events'
import { findRabbitmq } from '../peers/rabbitmq.ts'
import type { Failure, Report, Row } from '../runner/measure.ts'
import type { Progress } from '../runner/progress.ts'
import { median, medianRatio, spread } from '../runner/statistics.ts'
import type { Metric } from '../scenarios/scenario.ts'
import { startRabbitmqCluster, startWarrenCluster } from './clusters.ts'
import type { Subject } from './rows.ts'
import { loadAllNodes, rows } from './rows.ts'

export type ClusterRun = {
  readonly only: RegExp
  readonly rounds: number
  readonly seconds: number
  readonly warmup: number
  readonly settings: readonly string[]
  /** RabbitMQ if it is found, nobody, or a second Warren with further settings or of another checkout. */
  readonly peer:
    | 'auto'
    | 'none'
    | { readonly settings: readonly string[]; readonly checkout: string | undefined }
}

/** On two cores, it takes V8 some ten seconds of load to compile the code of all threads of three nodes. */
export const clusterWarmup = 15

/** Beyond this a round hangs. */
const roundMsMax = 150_000

export async function measureClusters(run: ClusterRun, progress: Progress): Promise<Report> {
  const { peer, seconds, settings, warmup } = run
  // Each node has handlers that end it with this process.
  process.setMaxListeners(40)
  const rabbitmq = peer === 'auto' ? findRabbitmq(process.env) : undefined
  const started = await Promise.all([
    startWarrenCluster(settings),
    ...(typeof peer === 'string'
      ? []
      : [startWarrenCluster([...settings, ...peer.settings, 'cluster.port=25872'], peer.checkout)]),
    ...(rabbitmq ? [startRabbitmqCluster(rabbitmq)] : []),
  ])
  const clusters: Subject[] = started.map((cluster) => ({
    ...cluster,
    settings,
    seconds,
    results: [],
  }))
  try {
    // Each node has its own code to compile.
    if (warmup > 0)
      for (const cluster of clusters) await loadAllNodes({ ...cluster, seconds: warmup })
    const measured: Row[] = []
    const failures: Failure[] = []
    for (const name of Object.keys(rows).filter((each) => run.only.test(each))) {
      progress.note(name)
      for (const { results } of clusters) results.length = 0
      measured.push(await measureRow(name, clusters, run.rounds, progress, failures))
    }
    return { rows: measured, failures }
  } finally {
    await Promise.all(clusters.flatMap(({ nodes }) => nodes.map((node) => node.stop())))
  }
}

async function measureRow(
  name: string,
  clusters: readonly Subject[],
  rounds: number,
  progress: Progress,
  failures: Failure[],
): Promise<Row> {
  const { metric, factor } = metricOf(name)
  const labels = clusters.map(({ nodes }) => nodes[0]?.label ?? '')
  const results = clusters.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    for (const [index, cluster] of clusters.entries()) {
      const label = labels[index] ?? ''
      // After a failure, its nodes may be down or frozen.
      if (failures.some((failure) => failure.label === label)) continue
      try {
        const value = factor * (await measureRound(name, cluster))
        progress.measured(label, [metric], { value })
        results[index]?.push(value)
      } catch (error) {
        failures.push({
          scenario: `cluster, from "${metric.title}" on`,
          label,
          text: String(error),
        })
        progress.failed(label, String(error))
      }
    }
  }
  const loads = clusters.map((cluster) => cluster.results)
  const [ours = []] = results
  const figures = results.map((values, index) => ({
    label: labels[index] ?? '',
    value: median(values),
    ratio: medianRatio(ours, values),
    brokerUs: median(loads[index]?.flatMap(({ brokerUsEach }) => brokerUsEach ?? []) ?? []),
  }))
  return { scenario: 'cluster', metric, figures, spread: spread(ours) }
}

async function measureRound(name: string, cluster: Subject): Promise<number> {
  const limit = AbortSignal.timeout(roundMsMax)
  const late = once(limit, 'abort').then(() => Promise.reject(limit.reason))
  return (await Promise.race([rows[name]?.(cluster), late])) ?? Number.NaN
}

/** `factor` turns the unit at the end of `name` into that of the metric. */
function metricOf(name: string): { metric: Metric; factor: number } {
  const title = name.slice(0, name.lastIndexOf(','))
  const metric: Metric = name.endsWith('/s')
    ? { id: 'value', title, unit: 'msg/s', better: 'more' }
    : { id: 'value', title, unit: 'us', better: 'less' }
  return { metric, factor: name.endsWith(', ms') ? 1000 : 1 }
}
