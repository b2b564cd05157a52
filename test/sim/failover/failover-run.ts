// One run from a seed: clients work while faults happen. Then the cluster is left alone, and they have to get all that
// they wait for.

import { setImmediate } from 'node:timers/promises'
import { loadConfig } from '../../../core/node/config/load.ts'
import { Random } from '../random.ts'
import { check, Violation } from '../violation.ts'
import { createAbsenceClients } from './absence.ts'
import { createPipeline } from './amqp-pipeline.ts'
import { AmqpVisitor } from './amqp-visitor.ts'
import { createCallers } from './callers.ts'
import type { SimClient } from './client.ts'
import type { Fault } from './cluster.ts'
import { faults, SimCluster } from './cluster.ts'
import { Declarer } from './declarer.ts'
import { createDevices } from './mqtt-device.ts'
import { MqttVisitor } from './mqtt-visitor.ts'
import type { Task } from './scheduler.ts'
import { Scheduler } from './scheduler.ts'
import { createStreamClients } from './stream-clients.ts'
import { createSubscribers } from './subscribers.ts'

export const workloadNames = [
  'qos2',
  'mqtt',
  'stream',
  'amqp',
  'subscribers',
  'calls',
  'declarations',
  'absence',
] as const
type Workload = (typeof workloadNames)[number]

const workloads: Record<Workload, (cluster: SimCluster) => SimClient[]> = {
  qos2: createDevices,
  mqtt: (cluster) =>
    Array.from({ length: 8 }, (_, index) => new MqttVisitor(cluster, `visitor-${index}`)),
  stream: createStreamClients,
  amqp: (cluster) => [
    ...createPipeline(cluster),
    ...[0, 1, 2].map((index) => new AmqpVisitor(cluster, `visitor-${index}`)),
  ],
  subscribers: createSubscribers,
  absence: createAbsenceClients,
  calls: createCallers,
  declarations: (cluster) =>
    Array.from({ length: 4 }, (_, index) => new Declarer(cluster, `declarer-${index}`)),
}

export interface FailoverPlan {
  readonly workload: Workload
  readonly leaders: number
  readonly shards: number
  readonly faults: readonly Fault[]
}

export interface FailoverOutcome {
  readonly plan: FailoverPlan
  readonly violation: string | undefined
  readonly trace: readonly string[]
}

export const faultsPerRun = 8
const unusualSettings = [
  'queue_memory_budget=1024',
  'mqtt.durable_queue_type=quorum',
  'mqtt.prefetch=2',
]
const patienceMs = 20_000

/** The seed chooses what `wanted` leaves open. */
export async function runFailover(
  seed: number,
  wanted: Partial<FailoverPlan> = {},
): Promise<FailoverOutcome> {
  const random = new Random(seed)
  const chosen = { ...randomPlan(random, wanted.workload), ...wanted }
  const plan = chosen.workload === 'absence' ? { ...chosen, leaders: 3, shards: 3 } : chosen
  const scheduler = new Scheduler(random)
  const set = [`shards=${Math.max(plan.shards, plan.leaders)}`, `cluster.leaders=${plan.leaders}`]
  set.push(...unusualSettings.filter(() => random.chance(0.2)))
  const cluster = new SimCluster(scheduler, loadConfig({ env: {}, set }).config, plan.leaders)
  let violation: string | undefined
  try {
    scheduler.run(play(cluster, workloads[plan.workload](cluster), plan))
  } catch (error) {
    violation = error instanceof Violation ? error.message : (error as Error).stack
  }
  cluster.end()
  // The gateways have planned turns, which keep their memory alive.
  await setImmediate()
  return { plan, violation, trace: scheduler.trace }
}

/** A run has only some kinds of faults, so that the harsh ones do not hide what the others do. */
function randomPlan(random: Random, wanted: Workload | undefined): FailoverPlan {
  const picked = random.pick(workloadNames) as Workload
  const workload = wanted ?? picked
  const kinds: readonly Fault[] = workload === 'qos2' ? [...faults, 'loseGroup'] : faults
  return {
    workload,
    leaders: random.chance(0.5) ? 1 : 3,
    shards: random.between(1, 3),
    faults: Array.from({ length: random.between(1, 3) }, () => random.pick(kinds) as Fault),
  }
}

function* play(cluster: SimCluster, clients: readonly SimClient[], plan: FailoverPlan): Task {
  const { scheduler } = cluster
  const { random } = scheduler
  check(
    yield* scheduler.until(
      () => cluster.isWhole && clients.every(({ isPrepared }) => isPrepared),
      patienceMs,
    ),
    () => 'the clients are not served',
  )
  cluster.hasTraffic = true
  for (const client of clients) scheduler.repeat(cluster, () => cluster.hasTraffic && client.act())
  for (let count = 0; count < faultsPerRun; count++) {
    if (random.chance(0.7)) yield* scheduler.until(() => cluster.isWhole, patienceMs)
    yield* scheduler.sleep(random.below(600))
    scheduler.disturb()
    yield* scheduler.sleep(random.below(40))
    cluster.cause(random.pick(plan.faults) as Fault)
  }
  yield* scheduler.sleep(random.below(300))
  cluster.hasTraffic = false
  const waiting = () => clients.find((client) => client.missing() !== undefined)
  check(
    yield* scheduler.until(() => cluster.isWhole, patienceMs),
    () => 'the cluster does not recover',
  )
  for (const restMs of [200, 0]) {
    check(
      yield* scheduler.until(() => waiting() === undefined, patienceMs),
      () => `${waiting()?.name} still waits for ${waiting()?.missing()}`,
    )
    // A second copy may still be on its way.
    yield* scheduler.sleep(restMs)
  }
  for (const client of clients) client.leave()
  check(
    yield* scheduler.until(() => cluster.leftover() === undefined, patienceMs),
    () => `${cluster.leftover()} is left`,
  )
}
