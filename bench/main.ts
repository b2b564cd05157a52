/** `npm run bench`: Warren and its peers under the same loads, in turns. `--help` lists the options. */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { findPackageJSON } from 'node:module'
import { dirname, join } from 'node:path'
import { clusterWarmup, measureClusters } from './cluster/measure.ts'
import type { Broker } from './peers/broker.ts'
import { exitOnSignals } from './peers/broker.ts'
import { startBrokers } from './runner/brokers.ts'
import type { Report } from './runner/measure.ts'
import { measureAll, subjectOf } from './runner/measure.ts'
import type { RunnerOptions } from './runner/options.ts'
import { parseRunnerOptions, runnerHelp } from './runner/options.ts'
import { writePage } from './runner/page.ts'
import { Progress } from './runner/progress.ts'
import { describeMachine, renderBroker, renderTable } from './runner/report.ts'
import { clusterRows, sections } from './runner/sections.ts'
import { allScenarios } from './scenarios/all.ts'
import type { Scenario } from './scenarios/scenario.ts'

// A reader such as `head` closes the pipe when it has enough. The run goes on, so that its brokers are stopped.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error
})
process.exitCode = await main(process.argv.slice(2))
// The clients of a cluster that has failed may go on waiting.
process.stdout.write('', () => process.exit())

/** Exit codes: 0 done, 1 something could not be measured, 2 bad command line. */
async function main(args: readonly string[]): Promise<number> {
  if (args.includes('--help')) {
    process.stdout.write(runnerHelp)
    return 0
  }
  let options: RunnerOptions
  try {
    options = parseRunnerOptions(args, join(dirname(manifestOf(import.meta.url)), 'docs/reference'))
  } catch (error) {
    process.stderr.write(
      `${error instanceof Error ? error.message : String(error)}\n\n${runnerHelp}`,
    )
    return 2
  }
  const scenarios = chosenScenarios(options)
  if (options.list || scenarios.length === 0) {
    for (const { name, metrics } of allScenarios) {
      process.stdout.write(`${name.padEnd(26)} ${metrics[0]?.title}\n`)
    }
    return options.list ? 0 : 2
  }
  const brokers: Broker[] = []
  const stop = async (): Promise<void> => {
    await Promise.all(brokers.splice(0).map((broker) => broker.stop()))
  }
  exitOnSignals()
  try {
    const progress = new Progress()
    await startBrokers(options, progress, brokers)
    const [warren, ...peers] = brokers.map(subjectOf)
    if (warren === undefined) throw new Error('Warren did not start')
    const report = await measureAll(scenarios, warren, peers, options, progress)
    print(report, brokers)
    const { out } = options
    if (out === undefined) return report.failures.length === 0 ? 0 : 1
    const run = {
      ...report,
      brokers: [...brokers],
      programs: [amqplibVersion()],
      command: ['npm run bench', ...(args.length > 0 ? ['--', ...args] : [])].join(' '),
      options,
    }
    // Whatever happens to the cluster, there is a page.
    writePage(out, run)
    await stop()
    const cluster = await measureCluster(options, progress)
    const failures = [...run.failures, ...cluster.failures]
    const programs = [...run.programs, ...cluster.programs]
    writePage(out, { ...run, rows: [...run.rows, ...cluster.rows], failures, programs })
    progress.note(`the page is in ${out}`)
    return failures.length === 0 ? 0 : 1
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`)
    return 1
  } finally {
    await stop()
  }
}

function chosenScenarios(options: RunnerOptions): readonly Scenario[] {
  return allScenarios.filter(({ name }) => isChosen(name, options))
}

function isChosen(name: string, { only }: RunnerOptions): boolean {
  return only.length > 0
    ? only.some((pattern) => new RegExp(pattern).test(name))
    : sections.some(({ scenarios }) => scenarios.includes(name))
}

function print({ rows, failures }: Report, brokers: readonly Broker[]): void {
  const lines = [
    describeMachine(),
    ...brokers.map(renderBroker),
    '',
    renderTable(
      rows,
      brokers.map(({ label }) => label),
    ),
    ...failures.map(({ scenario, label, text }) => `not measured: ${scenario}, ${label}: ${text}`),
  ]
  process.stdout.write(`${lines.join('\n')}\n`)
}

/** The page has a cluster if NATS_SERVER names that program. */
async function measureCluster(
  options: RunnerOptions,
  progress: Progress,
): Promise<Report & { programs: readonly string[] }> {
  const { peer, rounds, seconds } = options
  const natsServer = process.env['NATS_SERVER']
  if (natsServer === undefined || !isChosen('cluster', options) || peer.kind !== 'auto')
    return { rows: [], failures: [], programs: [] }
  const version = execFileSync(natsServer, ['--version'], { encoding: 'utf8' })
  // Each row has one queue. bench/cluster/scale.ts has what several groups cost and bring.
  const settings = ['cluster.leaders=1']
  const run = { only: clusterRows, rounds, seconds, warmup: clusterWarmup, settings }
  const report = await measureClusters({ ...run, peer: peer.kind }, progress)
  return { ...report, programs: [version.trim().replace(': v', ' ')] }
}

function amqplibVersion(): string {
  return `amqplib ${JSON.parse(readFileSync(manifestOf('amqplib'), 'utf8')).version}`
}

function manifestOf(specifier: string): string {
  return findPackageJSON(specifier, import.meta.url) as string
}
