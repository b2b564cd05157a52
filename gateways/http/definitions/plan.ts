// What an import would change, before it does: what is new, what changes, what stays although the file
// says otherwise, and what is deleted because the file does not have it.

import type { DeclaredQueue } from '../../../shared/definitions/declared-topology.ts'
import type {
  DefinitionKind,
  DefinitionOf,
  Definitions,
} from '../../../shared/definitions/definitions.ts'
import { definitionKinds, noDefinitions } from '../../../shared/definitions/definitions.ts'
import type { ImportStep } from '../../../shared/definitions/import.ts'
import { declarationSteps, importSteps } from '../../../shared/definitions/import.ts'
import { labelOf, vhostLabel } from '../../../shared/definitions/labels.ts'
import type { ReadDefinitions } from '../../../shared/definitions/reader.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import { mapGradually } from '../../../shared/gradual.ts'
import { maskSecrets } from '../../../shared/links/parameters.ts'
import type { Difference } from './differences.ts'
import { differencesOf, identityOf } from './differences.ts'
import {
  deletionSteps,
  isLasting,
  orphansIn,
  superfluousIn,
  withoutUnlistedParts,
} from './prune.ts'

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
  /** The queues that get the arguments of the file. */
  readonly altered: readonly DeclaredQueue[]
  /** What the file does not have, and the steps that delete it. */
  readonly superfluous: Definitions
  readonly deletions: readonly ImportStep[]
  /** Where the file needs what would be deleted. */
  readonly faults: readonly string[]
}

export interface PlanOptions {
  /** Whether to delete what the file does not have (see prune.ts). */
  readonly prune: boolean
  /** Whether queues get the arguments of the file. In RabbitMQ's import, they stay as they are. */
  readonly altersQueues?: boolean
  /** This user is never deleted: whoever asks for the import has to be able to come back. */
  readonly keepUser: string
}

/** Compares a file with what is declared now. */
export function* planImport(
  file: ReadDefinitions,
  now: Definitions,
  { altersQueues = false, prune, keepUser }: PlanOptions,
): Gradual<Plan> {
  const compared: Comparison<DefinitionKind>[] = []
  const wanted = prune ? withoutUnlistedParts(file, keepUser) : file.definitions
  for (const kind of definitionKinds) compared.push(yield* compare(kind, now, wanted, altersQueues))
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
    altered: compared.flatMap(({ altered }) => altered),
    superfluous,
    deletions: yield* mapGradually(deletionSteps(superfluous), (step) => step),
    faults: yield* orphansIn(wanted, superfluous),
  }
}

export function* stepsOfPlan({ missing, altered, deletions }: Plan): Generator<ImportStep> {
  yield* importSteps(missing)
  // What a lower limit drops has to find its dead-letter exchange and the bindings of that.
  yield* declarationSteps(
    'alterDeclared',
    altered.map((queue) => ({ queue })),
  )
  yield* deletions
}

interface Comparison<K extends DefinitionKind> {
  readonly kind: K
  readonly changes: readonly PlannedChange[]
  readonly unchanged: number
  readonly missing: readonly DefinitionOf<K>[]
  readonly altered: readonly DeclaredQueue[]
}

function* compare<K extends DefinitionKind>(
  kind: K,
  now: Definitions,
  wanted: Definitions,
  altersQueues: boolean,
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
  const altered: DeclaredQueue[] = []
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
    const isAltered = altersQueues && kind === 'queues' && canBeAltered(differences)
    const stays = there !== undefined && isUnchangeable && !isAltered
    const action = there === undefined ? 'add' : stays ? 'conflict' : 'change'
    changes.push({ action, what: labelOf(kind, record), differences: differences.map(hidden) })
    if (isAltered) altered.push(record as DeclaredQueue)
    else if (!stays) missing.push(record)
  }
  return { kind, changes, unchanged: distinct.size - changes.length, missing, altered }
}

function canBeAltered(differences: readonly Difference[]): boolean {
  const canChange = ({ field, now, wanted }: Difference): boolean =>
    field === 'arguments' || (field === 'type' && now !== 'stream' && wanted !== 'stream')
  return differences.length > 0 && differences.every(canChange)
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
