// Attacks brokers of its own on loopback, a new one for each attack, and prints what has held as a table.
// See README.md.

import type { ChildProcess } from 'node:child_process'
import { execFileSync, fork } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { answerHelp } from '../../bench/runner/help.ts'
import { password } from '../fuzz/input.ts'
import type { Broker } from '../support/broker.ts'
import { throughCluster } from '../support/broker.ts'
import { pause, within } from '../support/wait.ts'
import { inspect } from './aftermath.ts'
import {
  bodiesToQueues,
  headerBacklog,
  headerCommit,
  headerRedeliveries,
  headerReplays,
} from './backlogs.ts'
import {
  costlyDelayedRoute,
  costlyRoutes,
  deepFilters,
  largeRetained,
  manyFilters,
  retainedToMany,
  wideRoutes,
} from './bindings.ts'
import { costlyChains } from './chains.ts'
import { guessPrefix, pipelinedLogins, wrongLogins } from './logins.ts'
import {
  longArguments,
  longFieldNames,
  longFilters,
  longPropertyNames,
  longTransactionIds,
} from './long-keys.ts'
import { churn, decompressionBombs, headerBombs, pathTricks, patterns } from './payloads.ts'
import {
  bodiesToMany,
  costlyFilters,
  costlyPolicy,
  growingFrames,
  hashCollisions,
  headersAgainstBindings,
  headersToMany,
  numberCollisions,
  policiesOnMany,
} from './products.ts'
import { forgedLine } from './requests.ts'
import {
  brokenTls,
  bursts,
  clusterHandshakes,
  costlyGroups,
  crowd,
  emptyFrames,
  halfOpenSockets,
  hugeFrames,
  recordsOfUser,
  requestBursts,
  slowSockets,
  tlsRecords,
} from './sockets.ts'
import {
  endlessRequests,
  longMetadata,
  manyFilteredReaders,
  manyLongFrames,
  manyReplays,
  offsetNames,
  skippedChunks,
} from './streams.ts'
import type { Attack } from './target.ts'
import { attackMs, Target } from './target.ts'
import { keptDeadLetters, manyExchanges, massRemovals, randomExchanges } from './topologies.ts'
import {
  bindingLists,
  costlyPeeks,
  unfinishedBodies,
  unfinishedWebhooks,
  unreadGets,
  unreadLists,
  unreadStream,
  unreadTls,
} from './unread.ts'

const attacks: Readonly<Record<string, Attack>> = {
  'half-open': halfOpenSockets,
  slow: slowSockets,
  'huge-frames': hugeFrames,
  tls: brokenTls,
  'tls-groups': costlyGroups,
  'tls-chains': costlyChains,
  'tls-records': tlsRecords,
  'user-records': recordsOfUser,
  'empty-frames': emptyFrames,
  bursts,
  crowd,
  'request-bursts': requestBursts,
  logins: (target) => wrongLogins(target, 50_000),
  'lasting-logins': (target) => wrongLogins(target, 600_000),
  'http-logins': (target) => wrongLogins(target, 100_000, []),
  pipelining: pipelinedLogins,
  headers: headerBombs,
  decompression: decompressionBombs,
  patterns,
  routes: costlyRoutes,
  'delayed-route': costlyDelayedRoute,
  filters: manyFilters,
  'deep-filters': deepFilters,
  'body-fan-out': bodiesToMany,
  'header-fan-out': headersToMany,
  'header-bindings': headersAgainstBindings,
  policies: policiesOnMany,
  'costly-policy': costlyPolicy,
  collisions: hashCollisions,
  'number-collisions': numberCollisions,
  'long-filters': longFilters,
  'long-arguments': longArguments,
  'long-properties': longPropertyNames,
  'long-fields': longFieldNames,
  'long-transactions': longTransactionIds,
  'sql-filters': costlyFilters,
  'skipped-chunks': skippedChunks,
  'filtered-readers': manyFilteredReaders,
  replays: manyReplays,
  'long-frames': manyLongFrames,
  'header-backlog': headerBacklog,
  'header-replays': headerReplays,
  'header-commit': headerCommit,
  'header-redeliveries': headerRedeliveries,
  retained: retainedToMany,
  'large-retained': largeRetained,
  'body-backlogs': bodiesToQueues(true),
  'body-queues': bodiesToQueues(false),
  'unread-stream': unreadStream,
  'unread-gets': unreadGets,
  'unread-lists': unreadLists,
  'unread-tls': unreadTls,
  'binding-lists': bindingLists,
  peeks: costlyPeeks,
  'unfinished-bodies': unfinishedBodies,
  'unfinished-webhooks': unfinishedWebhooks,
  'wide-routes': wideRoutes,
  'offset-names': offsetNames,
  'long-metadata': longMetadata,
  'endless-requests': endlessRequests,
  'growing-frames': growingFrames,
  'random-exchanges': randomExchanges,
  'many-exchanges': manyExchanges,
  'dead-letters': keptDeadLetters,
  removals: massRemovals,
  paths: pathTricks,
  churn,
  ...(throughCluster && {
    'node-links': clusterHandshakes('links'),
    'nats-routes': clusterHandshakes('routes'),
  }),
}

const settingsFor: Readonly<Record<string, readonly string[]>> = {
  'tls-chains': ['ssl_options.verify=verify_peer'],
}

const growthMegabytesMax = 300
/** A longer p99 of the bystander is shown, but fails no run, since it depends on the machine. */
const p99MsMax = 50
const neverLogged = [password, guessPrefix, forgedLine, 'PRIVATE KEY', 'crashed', 'internal_error']

answerHelp(`npm run attack -- [NAME ...] [--set key=value]
Without a name, all attacks run: ${Object.keys(attacks).join(', ')}`)

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { set: { type: 'string', multiple: true, default: [] } },
})
if (process.send !== undefined) {
  await runAttack(positionals[0] ?? '')
  process.disconnect?.()
} else {
  const names = Object.keys(attacks)
  if (positionals.some((name) => !names.includes(name)))
    throw new Error(`the attacks are: ${names.join(', ')}`)
  console.log(
    '| Attack | What was done | Memory | Log | p99 before | p99 during | Longest | While listed | After kill -9 | Result |',
  )
  console.log('| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |')
  // Each attack gets a process of its own, since a process cannot raise its priority again.
  for (const name of positionals.length > 0 ? positionals : names) {
    const settings = values.set.flatMap((setting) => ['--set', setting])
    const [code] = await once(fork(new URL(import.meta.url), [name, ...settings]), 'exit')
    if (code !== 0) process.exitCode = 1
  }
}

async function runAttack(name: string): Promise<void> {
  const target = await Target.start([...(settingsFor[name] ?? []), ...values.set])
  const bystander = startBystander(target.broker)
  // A real attacker has a machine of its own, so this one gets only processor time that nobody else wants.
  execFileSync('chrt', ['--idle', '--all-tasks', '--pid', '0', String(process.pid)])
  try {
    const cells = await observe(attacks[name] as Attack, target, bystander)
    console.log(`| ${name} | ${cells.join(' | ')} |`)
  } catch (error) {
    console.log(`| ${name} | FAILED: ${error} |`)
    process.exitCode = 1
  } finally {
    bystander.kill()
    if (process.exitCode === 1)
      writeFileSync(new URL(`${name}.log`, import.meta.url), target.logs())
    await target.stop()
  }
}

function startBystander({ port }: Broker): ChildProcess {
  return fork(new URL('bystander.js', import.meta.url), [String(port)]).on('error', () => {})
}

async function observe(attack: Attack, target: Target, bystander: ChildProcess): Promise<string[]> {
  // The first second is for warming up.
  await roundTrips(bystander)
  await pause(1000)
  await roundTrips(bystander)
  await pause(2000)
  const before = await roundTrips(bystander)
  const megabytes = target.peakMegabytes()
  const takeovers = target.takeovers()
  const failures: string[] = []
  const fail = (error: Error): string => {
    failures.push(error.message.slice(0, 200))
    return ''
  }
  const done = await within('the attack ends', attack(target), attackMs).catch(fail)
  const during = await roundTrips(bystander)
  const growth = target.peakMegabytes().map((peak, index) => peak - (megabytes[index] as number))
  await within('an operator has looked', inspect(target), attackMs).catch(fail)
  const inspected = await roundTrips(bystander)
  if (Math.max(...growth) > growthMegabytesMax) failures.push('memory')
  if (target.takeovers() > takeovers) failures.push('the cluster has changed its leader')
  const recoveryMs = await recovery(target, bystander).catch(fail)
  const logs = target.logs()
  for (const text of neverLogged)
    if (logs.includes(text)) failures.push(`the log has ${JSON.stringify(text)}`)
  if (failures.length > 0) process.exitCode = 1
  const held = during.p99 < p99MsMax ? 'held' : `held, but p99 is not under ${p99MsMax} ms`
  return [
    done,
    `+${growth.join(', +')} MB`,
    `${Math.round(logs.length / 1000)} kB`,
    ...[before.p99, during.p99, during.longest, inspected.longest].map(
      (ms) => `${ms.toFixed(1)} ms`,
    ),
    `${recoveryMs} ms`,
    failures.length > 0 ? `FAILED: ${failures.join('; ')}` : held,
  ]
}

/** Kills the broker or the leader of its cluster, and returns after how many milliseconds clients are served again. */
async function recovery(target: Target, bystander: ChildProcess): Promise<number> {
  const { leader } = target.broker
  const start = performance.now()
  if (leader === undefined) {
    bystander.kill()
    await target.crashAndRecover()
  } else {
    leader.kill('SIGKILL')
    await leader.exited
    await roundTrips(bystander)
  }
  return Math.round(performance.now() - start)
}

async function roundTrips(bystander: ChildProcess): Promise<{ p99: number; longest: number }> {
  bystander.send('times')
  const answer = Promise.race([once(bystander, 'message'), once(bystander, 'disconnect')])
  const [times] = await within('the bystander is served', answer, 120_000)
  if (times === undefined) throw new Error('the bystander has lost its connection')
  return { p99: times[Math.floor(times.length * 0.99)], longest: times.at(-1) }
}
