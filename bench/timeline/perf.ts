/** Records what the kernel sees of this process and a broker, by `perf`. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { LoadResult } from '../load/result.ts'
import type { Broker } from '../peers/broker.ts'

export type TraceEvent = {
  /** The client is the main thread of this process. */
  readonly side: 'client' | 'broker'
  readonly thread: number
  readonly us: number
  readonly name: string
  /** The fields of a tracepoint, or the address and the function of a sample. */
  readonly details: string
}

export type Trace = { readonly result: LoadResult; readonly events: readonly TraceEvent[] }

/** On the loopback, data becomes ready for the reader within the system call of the sender. */
export const sentEvent = 'sock:sk_data_ready'
export const readEvent = 'sock:sock_recv_length'

/** Runs a load, and returns the events of its measured time, without reads that have found nothing. */
export async function trace(
  broker: Broker,
  names: readonly string[],
  runLoad: () => Promise<LoadResult>,
): Promise<Trace> {
  const folder = mkdtempSync(join(tmpdir(), 'warren-timeline-'))
  const file = join(folder, 'trace')
  try {
    const result = await record(file, names, `${process.pid},${broker.pid?.()}`, runLoad)
    const to = monotonicUs(result.endedAt ?? Number.NaN)
    const events = await readEvents(file, to - result.seconds * 1e6, to)
    if (events.length === 0) throw new Error('perf has recorded no events')
    return { result, events }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function record(
  file: string,
  names: readonly string[],
  pids: string,
  runLoad: () => Promise<LoadResult>,
): Promise<LoadResult> {
  // With buffers of this size, perf seldom needs a processor while the load runs.
  const options = '--quiet --no-buildid --no-inherit --clockid monotonic --mmap-pages 256M'
  const events = names.flatMap((name) => ['-e', name])
  // The command says that the recording has begun, and ends it when its input is closed.
  const command = ['--', 'sh', '-c', 'echo; cat']
  const args = ['record', ...options.split(' '), '-o', file, '-p', pids, ...events, ...command]
  const perf = spawn('perf', args)
  const complaints = text(perf.stderr)
  const ended = once(perf, 'exit')
  await Promise.race([once(perf.stdout, 'data'), ended])
  if (perf.exitCode !== null) throw new Error(`perf cannot record: ${await complaints}`)
  try {
    return await runLoad()
  } finally {
    perf.stdin.end()
    await ended
  }
}

async function readEvents(file: string, from: number, to: number): Promise<TraceEvent[]> {
  const fields = ['trace:pid,tid,time,event,trace', 'sw:pid,tid,time,event,ip,sym']
  const time = [from, to].map((us) => (us / 1e6).toFixed(6)).join()
  const args = [
    'script',
    '--ns',
    '-i',
    file,
    '--time',
    time,
    ...fields.flatMap((list) => ['-F', list]),
  ]
  const perf = spawn('perf', args, { stdio: ['ignore', 'pipe', 'ignore'] })
  const events: TraceEvent[] = []
  for await (const line of createInterface(perf.stdout)) {
    const [, pid, tid, seconds, name = '', details = ''] =
      /(\d+)\/(\d+) +([\d.]+): +(\S+): *(.*)/.exec(line) ?? []
    const [thread, us] = [Number(tid), Number(seconds) * 1e6]
    const side = Number(pid) === process.pid ? 'client' : 'broker'
    if (side === 'client' && thread !== process.pid) continue
    if (!/length = [0-]/.test(details)) events.push({ side, thread, us, name, details })
  }
  return events
}

/** Converts milliseconds since 1970 to the clock of the events. */
function monotonicUs(time: number): number {
  const agoMs = performance.timeOrigin + performance.now() - time
  return Number(process.hrtime.bigint()) / 1000 - agoMs * 1000
}
