/**
 * Where the time of a client that waits goes, step by step, as the kernel sees it. This needs root, `perf` and
 * Linux 6.3. Tracing adds a few microseconds to each step. Warren and LavinMQ take turns.
 *
 *   node dist/bench/timeline/main.js [LOAD ...]
 */

import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { runLibrary } from '../load/library-run.ts'
import type { LoadOptions } from '../load/options.ts'
import { defaultLoadOptions } from '../load/options.ts'
import type { Broker } from '../peers/broker.ts'
import { exitOnSignals } from '../peers/broker.ts'
import { startLavinmq } from '../peers/lavinmq.ts'
import { startWarren } from '../peers/warren.ts'
import { median } from '../runner/statistics.ts'

const loads: Readonly<Record<string, Partial<LoadOptions>>> = {
  reply: { mode: 'library-reply' },
  pace: { mode: 'library-pace', rate: 1000 },
  'prefetch-1': { mode: 'library-consume', prefetch: 1, messages: 100_000 },
  persistent: { mode: 'library-confirm', persistent: true },
  declare: { mode: 'library-declare', concurrency: 1 },
}

/** On the loopback, data becomes ready for the reader within the system call of the sender. */
const tracepoints: Map<string, string> = new Map([
  ['sock:sk_data_ready', 'has sent'],
  ['sock:sock_recv_length', 'has read'],
])
for (const call of ['fsync', 'fdatasync', 'syncfs', 'msync']) {
  tracepoints.set(`syscalls:sys_enter_${call}`, 'begins a sync')
  tracepoints.set(`syscalls:sys_exit_${call}`, 'has synced')
}
const rounds = 3

/** The durations in microseconds, by the two events between which they were measured. */
type Steps = Map<string, number[]>

async function perf(...args: string[]): Promise<string> {
  return (await promisify(execFile)('perf', args, { maxBuffer: 2 ** 28 })).stdout
}

/** Traces one second of the load, after it has warmed up. */
async function trace(broker: Broker, load: Partial<LoadOptions>, file: string): Promise<string> {
  const options = { ...defaultLoadOptions, ...broker.target, ...load, warmup: 2, seconds: 2 }
  const events = [...tracepoints.keys()].join()
  const pids = `${process.pid},${broker.pid?.()}`
  let recording: Promise<unknown> | undefined
  await runLibrary({ ...options, run: `timeline.${Date.now()}` }, () => {
    recording = perf('record', '-B', '-o', file, '-e', events, '-p', pids, 'sleep', '1')
  })
  await recording
  return perf('script', '-i', file, '-F', 'trace:pid,time,event,trace')
}

function addSteps(steps: Steps, traced: string): void {
  let last: { event: string; us: number } | undefined
  for (const [line, pid, seconds, name = ''] of traced.matchAll(/(\d+) +([\d.]+): +(\S+): .*/g)) {
    if (/length = [0-]/.test(line)) continue
    const event = `${Number(pid) === process.pid ? 'client' : 'broker'} ${tracepoints.get(name)}`
    const us = Number(seconds) * 1e6
    if (last !== undefined) {
      const step = `${last.event} | ${event}`
      if (!steps.has(step)) steps.set(step, [])
      steps.get(step)?.push(us - last.us)
    }
    last = { event, us }
  }
}

/** The medians of the steps, without those that are the exception. */
function usualSteps(steps: Steps): Map<string, string> {
  const most = Math.max(...[...steps.values()].map(({ length }) => length))
  const usual = [...steps].filter(([, { length }]) => length > most / 4)
  return new Map(usual.map(([step, durations]) => [step, median(durations).toFixed(0)]))
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(loads)
const unknown = names.find((name) => !(name in loads))
if (unknown !== undefined) throw new Error(`${unknown} is none of ${Object.keys(loads).join(', ')}`)

exitOnSignals()
const folder = mkdtempSync(join(tmpdir(), 'warren-timeline-'))
const brokers: Broker[] = []
try {
  brokers.push(await startWarren('Warren', []))
  brokers.push(await startLavinmq())
  process.stdout.write('| load | from | to | Warren, us | LavinMQ, us |\n|---|---|---|--:|--:|\n')
  for (const name of names) {
    const measured = new Map<Broker, Steps>(brokers.map((broker) => [broker, new Map()]))
    for (let round = 0; round < rounds; round++) {
      for (const [broker, steps] of measured)
        addSteps(steps, await trace(broker, { ...loads[name] }, join(folder, 'trace')))
    }
    const columns = [...measured.values()].map(usualSteps)
    for (const step of new Set(columns.flatMap((column) => [...column.keys()]))) {
      const cells = columns.map((column) => column.get(step) ?? '-')
      process.stdout.write(`| ${name} | ${step} | ${cells.join(' | ')} |\n`)
    }
  }
} finally {
  await Promise.all(brokers.map((broker) => broker.stop()))
  rmSync(folder, { recursive: true })
}
