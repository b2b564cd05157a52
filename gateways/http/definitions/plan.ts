// What an import would change, before it does: what is new, what changes, what stays although the file
// says otherwise, and what is deleted because the file does not have it.

import type { Gradual } from '../gradual.ts'
import { mapGradually } from '../gradual.ts'
import { maskSecrets } from '../links/parameters.ts'
import type { DefinitionKind, DefinitionOf, Definitions } from './definitions.ts'
import { definitionKinds, noDefinitions } from './definitions.ts'
import type { Difference } from './differences.ts'
import { differencesOf, identityOf } from './differences.ts'
import type { ImportStep } from './import.ts'
import { importSteps } from './import.ts'
import { labelOf, vhostLabel } from './labels.ts'
import {
  deletionSteps,
  isLasting,
  orphansIn,
  superfluousIn,
  withoutUnlistedParts,
} from './prune.ts'
import type { ReadDefinitions } from './reader.ts'

/** `conflict`: an exchange or queue stays as it is, since it would have to be deleted to change. */
export type PlannedAction = 'add' | 'change' | 'conflict' | 'delete'

export interface PlannedChange {
  readonly action: PlannedAction
  /** As `queue 'orders' in vhost '/'`. */
  readonly what: string
  readonly differences: readonly Difference[]
  /** Of a vhost that is deleted: how many durable queues go with it. */
  readonly queues?: number
}

export interface Plan {
  readonly changes: readonly PlannedChange[]
  /** How many things of the file are there already, as it says. */
  readonly unchanged: number
  /** The part of the file that has to be imported. */
  readonly missing: Definitions
  /** What the file does not have, and the steps that delete it. */
  readonly superfluous: Definitions
  readonly deletions: readonly ImportStep[]
  /** Where the file needs what would be deleted. */
  readonly faults: readonly string[]
}

export interface PlanOptions {
  /** Whether to delete what the file does not have (see prune.ts). */
  readonly prune: boolean
  /** This user is never deleted: whoever asks for the import has to be able to come back. */
  readonly keepUser: string
}

/** Compares a file with what is declared now. */
export function* planImport(
  file: ReadDefinitions,
  now: Definitions,
  { prune, keepUser }: PlanOptions,
): Gradual<Plan> {
  const compared: Comparison<DefinitionKind>[] = []
  const wanted = prune ? withoutUnlistedParts(file, keepUser) : file.definitions
  for (const kind of definitionKinds) compared.push(yield* compare(kind, now, wanted))
  const superfluous = prune ? yield* superfluousIn(now, file, keepUser) : noDefinitions
  const queueCounts = yield* countQueues(superfluous.vhosts.length === 0 ? noDefinitions : now)
  const lists = compared.map(({ changes }) => changes)
  for (const kind of definitionKinds) lists.push(yield* deletionsOf(kind, superfluous, queueCounts))
  return {
    changes: lists.flat(),
    unchanged: compared.reduce((sum, { unchanged }) => sum + unchanged, 0),
    missing: Object.fromEntries(
      compared.map(({ kind, missing }) => [kind, missing]),
    ) as unknown as Definitions,
    superfluous,
    deletions: yield* mapGradually(deletionSteps(superfluous), (step) => step),
    faults: yield* orphansIn(wanted, superfluous),
  }
}

export function* stepsOfPlan({ missing, deletions }: Plan): Generator<ImportStep> {
  yield* importSteps(missing)
  yield* deletions
}

interface Comparison<K extends DefinitionKind> {
  readonly kind: K
  readonly changes: readonly PlannedChange[]
  readonly unchanged: number
  readonly missing: readonly DefinitionOf<K>[]
}

function* compare<K extends DefinitionKind>(
  kind: K,
  now: Definitions,
  wanted: Definitions,
): Gradual<Comparison<K>> {
  const current = new Map<string, DefinitionOf<K>>()
  const records: readonly DefinitionOf<K>[] = wanted[kind]
  // Nothing is compared with, so nothing need be found.
  if (records.length > 0) {
    for (const record of now[kind]) {
      current.set(identityOf(kind, record), record)
      yield
    }
  }
  const changes: PlannedChange[] = []
  const missing: DefinitionOf<K>[] = []
  const isUnchangeable = kind === 'exchanges' || kind === 'queues'
  // Of two entries for one thing, that one counts which would hold after importing both.
  const distinct = new Map<string, DefinitionOf<K>>()
  for (const record of records) {
    yield
    const identity = identityOf(kind, record)
    if (!isUnchangeable || !distinct.has(identity)) distinct.set(identity, record)
  }
  for (const [identity, record] of distinct) {
    yield
    const there = current.get(identity)
    const differences = there === undefined ? [] : differencesOf(kind, there, record)
    if (there !== undefined && differences.length === 0) continue
    const stays = there !== undefined && isUnchangeable
    const action = there === undefined ? 'add' : stays ? 'conflict' : 'change'
    changes.push({ action, what: labelOf(kind, record), differences: differences.map(hidden) })
    if (!stays) missing.push(record)
  }
  return { kind, changes, unchanged: distinct.size - changes.length, missing }
}

/** Nobody needs to see passwords or their hashes to know that they change. */
function hidden({ field, now, wanted }: Difference): Difference {
  if (/^password|secret$/.test(field)) return { field, now: '********', wanted: '********' }
  return { field, now: maskSecrets(now, field), wanted: maskSecrets(wanted, field) }
}

/** By the label of the vhost. */
function* countQueues({ queues }: Definitions): Gradual<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>()
  for (const queue of queues) {
    const label = vhostLabel(queue.vhost)
    if (isLasting(queue)) counts.set(label, (counts.get(label) ?? 0) + 1)
    yield
  }
  return counts
}

function deletionsOf<K extends DefinitionKind>(
  kind: K,
  superfluous: Definitions,
  queueCounts: ReadonlyMap<string, number>,
): Gradual<readonly PlannedChange[]> {
  const records: readonly DefinitionOf<K>[] = superfluous[kind]
  return mapGradually(records, (record) => {
    const what = labelOf(kind, record)
    const contents = kind === 'vhosts' && { queues: queueCounts.get(what) ?? 0 }
    return { action: 'delete', what, differences: [], ...contents }
  })
}
