import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { settings } from '../shared/config/schema.ts'
import { noBindingTables } from '../shared/topology/no-binding-tables.ts'
import type { PolicyDefinition } from '../shared/topology/policy-keys.ts'
import { Topology } from '../shared/topology/topology.ts'
import type { TopologyChange } from '../shared/topology/topology-change.ts'
import { answerHelp } from './runner/help.ts'
import { median, medianRatio } from './runner/statistics.ts'

answerHelp(`How long policies hold up a shard, without sockets or disks. All but the first case use up the default budget:

  node dist/bench/policies.js [--rounds 3] [--queues 30000] [--only PATTERN] [--against-build FOLDER]`)

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    queues: { type: 'string', default: '30000' },
    only: { type: 'string', default: '' },
    'against-build': { type: 'string' },
  },
})

const stepsPerName = settings.policy_steps_per_name.default

interface Case {
  readonly name: (index: number) => string
  readonly pattern: (index: number) => string
  /** Without this, there are as many policies as the budget allows. */
  readonly policies?: number
  readonly definition?: PolicyDefinition
}

const ordinaryName = (i: number): string => `tenant-${i % 200}.orders.eu-west-1.created.${i}`
const common = ['(?i)orders.*deleted', '.*\\.dlq$', '^(?!amq\\.).*-(retry|parked)$']
const numbered = (length: number, each: (index: number) => string): string[] =>
  Array.from({ length }, (_, index) => each(index))

const cases: Readonly<Record<string, Case>> = {
  '203 ordinary policies': {
    name: ordinaryName,
    pattern: (i) => common[i] ?? `^tenant-${i}\\.\\w+\\.`,
    policies: 203,
  },
  'a policy for each queue': { name: (i) => `queue-${i}`, pattern: (i) => `^queue-${i}$` },
  'long prefixes': {
    name: (i) => `${'a'.repeat(240)}${i}`,
    pattern: (i) => `^${'a'.repeat(240)}x${i}`,
  },
  'for another type of queue': {
    name: ordinaryName,
    pattern: () => '.*',
    definition: { 'max-length': 1, 'message-ttl': 1, expires: 1, 'delivery-limit': 1 },
  },
  'lists of names': {
    name: (i) => `${'a'.repeat(100)}${i}`,
    pattern: (i) => numbered(20, (n) => `${'a'.repeat(20 + n)}x${i}`).join('|'),
  },
  'texts that the names lack': {
    name: (i) => `${'a'.repeat(240)}${i}`,
    pattern: (i) => `aaaaax\\w${i}`,
  },
  'short patterns': { name: (i) => `${i}`, pattern: (i) => `^[x-z]{1,${2 + (i % 3)}}` },
  'one costly pattern': {
    name: (i) => `${'a'.repeat(30)}${i}`,
    pattern: () => '(?:[ab]?){20}a[ab]{10}[cd]',
  },
  'letters beyond ASCII': {
    name: (i) => `${'ϑ'.repeat(30)}${i}`,
    pattern: () => '(?i)(?:θ?\\pL?){10}[cd]',
  },
}

function policySet(name: string, pattern: string, definition?: PolicyDefinition): TopologyChange {
  const policy = { name, pattern, priority: 0, definition: definition ?? { 'max-length': 1 } }
  return { change: 'policySet', vhost: 1, operator: false, policy: { ...policy, applyTo: 'all' } }
}

function queueDeclared(name: string, id: number): TopologyChange {
  const flags = { durable: true, autoDelete: false, owner: undefined, arguments: [] }
  return { change: 'queueDeclared', vhost: 1, id, name, type: 'classic', shard: 0, ...flags }
}

/** Returns the milliseconds that a start takes for the policies and queues, and the longest of two changes. */
function measure(Built: typeof Topology, { name, pattern, policies, definition }: Case): number[] {
  const topology = new Built(noBindingTables)
  const timed = (changes: readonly TopologyChange[]): number => {
    const since = performance.now()
    for (const change of changes) topology.apply(change)
    return performance.now() - since
  }
  const settings = { description: '', tags: [], defaultQueueType: undefined }
  topology.apply({ change: 'vhostAdded', id: 1, name: '/', ...settings })
  // V8 keeps a joined text in pieces, unlike one that was read from a socket.
  const names = numbered(Number(values.queues), (index) => Buffer.from(name(index)).toString())
  const policyAt = (index: number) => policySet(`p${index}`, pattern(index), definition)
  let start = timed([policyAt(0)])
  const steps = topology.vhosts.get('/')?.policies.stepsFor(names.at(-1) ?? '', stepsPerName) ?? 1
  const count = policies ?? Math.floor(stepsPerName / steps)
  for (let index = 1; index < count; index++) start += timed([policyAt(index)])
  start += timed(names.map((each, index) => queueDeclared(each, index + 2)))
  // This one comes last and matches all names, so all other policies may have to be tried before it.
  const forAll = timed([policySet('z', '.*')])
  return [start, Math.max(forAll, timed([policySet('p0', `${pattern(0)}|^$`, definition)]))]
}

const other = values['against-build']
const builds = [Topology]
if (other !== undefined) {
  const file = pathToFileURL(join(other, 'dist/shared/topology/topology.js'))
  builds.push((await import(file.href)).Topology)
}
console.log('| Policies | Start | Change |\n| --- | --- | --- |')
for (const [title, each] of Object.entries(cases)) {
  if (!new RegExp(values.only).test(title)) continue
  const rounds = Array.from({ length: Number(values.rounds) }, () =>
    builds.map((Built) => measure(Built, each)),
  )
  const cells = [0, 1].map((column) => {
    const [ours = [], theirs] = builds.map((_, build) =>
      rounds.map((round) => round[build]?.[column] as number),
    )
    const comparison =
      theirs && `, against ${median(theirs).toFixed()} (${medianRatio(ours, theirs).toFixed(2)} x)`
    return `${median(ours).toFixed()} ms${comparison ?? ''}`
  })
  console.log(`| ${title} | ${cells.join(' | ')} |`)
}
