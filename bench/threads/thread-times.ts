/** The processor time of each thread of a broker, as Linux tells it. */

import { readdirSync, readFileSync } from 'node:fs'

/** `main` is the supervisor. `other` are the threads of V8 and libuv, the HTTP API and the definitions. */
export const roles = ['gateway', 'shard', 'log', 'main', 'other'] as const
export type Role = (typeof roles)[number]

export type ThreadTime = { readonly role: Role; readonly micros: number }

/** The threads at one moment, by their ids. `at` is in milliseconds since 1970. */
export type Sample = { readonly at: number; readonly threads: ReadonlyMap<string, ThreadTime> }

export function sampleThreads(pid: number): Sample {
  const threads = new Map<string, ThreadTime>()
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    const read = (file: string): string => readFileSync(`/proc/${pid}/task/${id}/${file}`, 'latin1')
    try {
      const role = id === String(pid) ? 'main' : roleOf(read('comm'))
      threads.set(id, { role, micros: Number.parseInt(read('schedstat'), 10) / 1000 })
    } catch {
      // The thread has ended since the folder was read.
    }
  }
  return { at: performance.timeOrigin + performance.now(), threads }
}

/** The microseconds that each thread has run in a second, between the samples nearest to two moments. */
export function timesPerSecond(samples: readonly Sample[], from: number, to: number): ThreadTime[] {
  const nearest = (at: number): Sample =>
    samples.reduce((best, each) => (Math.abs(each.at - at) < Math.abs(best.at - at) ? each : best))
  const [first, last] = [nearest(from), nearest(to)]
  const seconds = (last.at - first.at) / 1000
  return [...last.threads].map(([id, { role, micros }]) => ({
    role,
    micros: (micros - (first.threads.get(id)?.micros ?? 0)) / seconds,
  }))
}

/** The resident memory of a process without the files that it has mapped. */
export function anonymousMegabytes(pid: number): number {
  return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1]) / 1024
}

/** The supervisor names its threads `gateway amqp-2`, `shard 0` and so on. */
function roleOf(name: string): Role {
  if (name.startsWith('gateway http')) return 'other'
  return roles.find((role) => name.startsWith(role)) ?? 'other'
}
