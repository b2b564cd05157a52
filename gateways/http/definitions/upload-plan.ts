// Compares an uploaded definitions file with what is declared, since only what differs has to be imported,
// and has the registry try that. A plan and an import begin in this same way.

import { alteredArguments } from '../../../shared/bus/queue-alter.ts'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { faultsText } from '../../../shared/definitions/faults.ts'
import { labelOf } from '../../../shared/definitions/labels.ts'
import type { ReadDefinitions } from '../../../shared/definitions/reader.ts'
import { tryImport } from '../../../shared/definitions/trial.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { inTurns } from '../../../shared/turns.ts'
import { previewAlteration } from '../alteration-preview.ts'
import type { Api } from '../api.ts'
import { ApiError, badRequest } from '../api-error.ts'
import type { Json } from '../lists/list.ts'
import { declaredOn } from './declared.ts'
import type { Plan, PlanOptions } from './plan.ts'
import { planImport, stepsOfPlan } from './plan.ts'
import { planId } from './plan-id.ts'
import { countActions, planText } from './plan-text.ts'
import { sendCommand } from './send-command.ts'

/** What an import would do. */
export interface UploadPlan {
  readonly plan: Plan
  /** What the plan was made from. */
  readonly now: Definitions
  /** What the file has and nobody can import, one line each. */
  readonly warnings: readonly string[]
}

/** Compares a file with what is declared on the node, or in `vhost`. Throws a 400 that names all its faults. */
export async function planUpload(
  api: Api,
  file: ReadDefinitions,
  vhost: VhostRecord | undefined,
  options: PlanOptions,
): Promise<UploadPlan> {
  const now = await inTurns(declaredOn(api, vhost))
  // What could not be read would look as if it had to be deleted.
  const prune = options.prune && file.faults.length === 0
  const plan = await inTurns(planImport(file, now, { ...options, prune }))
  const tried = [{ file, steps: stepsOfPlan(plan) }]
  const [found = file] = await tryImport(tried, (command) => sendCommand(api, command), inTurns)
  const faults = [...found.faults, ...plan.faults]
  if (faults.length > 0) throw badRequest(faultsText(faults))
  return { plan, now, warnings: found.warnings }
}

/** Throws a 409 unless the plan is the one that was shown with that id. */
export async function checkPlanId({ plan, now }: UploadPlan, id: unknown): Promise<void> {
  if (id === (await inTurns(planId(plan, now)))) return
  throw new ApiError(
    409,
    'plan_changed',
    'The broker or the file has changed since the plan was shown, so nothing was imported. Look at the new plan.',
  )
}

/** A plan as the API answers it; `text` is for people. */
export async function renderPlan(api: Api, { plan, now, warnings }: UploadPlan): Promise<Json> {
  const { altered, changes, unchanged } = plan
  const notes: string[] = []
  let dropped = 0
  for (const wanted of altered) {
    const queue = api.topology.vhosts.get(wanted.vhost)?.queues.get(wanted.name)
    if (queue === undefined) continue
    const table = alteredArguments(queue.arguments, { ...wanted, replaces: true })
    const preview = await previewAlteration(api, queue, table)
    dropped += preview.dropped
    notes.push(...preview.notes.map((note) => `${labelOf('queues', wanted)}: ${note}`))
  }
  return {
    id: await inTurns(planId(plan, now)),
    summary: { ...countActions(plan), unchanged },
    changes,
    messages_dropped: dropped,
    warnings: [...notes, ...warnings],
    text: planText(plan),
  }
}
