// Definitions as commands for the registry, and their way there. A broker that starts imports so, and the
// HTTP API. The steps are tried first (trial.ts). But a full disk or an operator can still end an import after
// any step, and clients and links see each one, so their order matters.

import type {
  CommandAnswer,
  CommandName,
  CommandOf,
  DeclarationCommand,
  OperatorCommand,
} from '../bus/commands.ts'
import type { Refusal } from '../errors.ts'
import { channelRefusal } from '../errors.ts'
import type { Declaration } from './declared-topology.ts'
import type { DeclaredUser, DeclaredVhost, Definitions } from './definitions.ts'
import { declarationLabel, labelOf } from './labels.ts'

export interface ImportStep {
  readonly command: OperatorCommand
  /** How messages call what the command is about: one label for each of its declarations. */
  readonly labels: readonly string[]
  /** How many things are done with it. Some things need several commands, of which only one counts. */
  readonly count: number
}

/** Carries out a command. */
export type SendCommand = <K extends CommandName>(
  command: CommandOf<K>,
) => Promise<CommandAnswer<K>>

/** What was refused, and why: everything before it is imported, and nothing is undone. */
export interface RefusedStep {
  readonly label: string
  readonly error: Refusal
}

/** Commands on their way at a time: enough that the disk is never waited for in vain. */
const windowSize = 16
/** Declarations in one command. */
const declarationsPerStep = 200

const endIsGone = channelRefusal('notFound', 'NOT_FOUND', 'an end of it was deleted meanwhile')

/** What exists is overwritten, but for exchanges and queues: these stay as they are. */
export function* importSteps(definitions: Definitions): Generator<ImportStep> {
  const { vhosts, users, permissions, topicPermissions, globalParameters, parameters } = definitions
  for (const user of users) yield* userSteps(user)
  for (const vhost of vhosts) yield* vhostSteps(vhost)
  // The file may raise a limit to make room for its queues.
  for (const vhost of vhosts) yield* limitSteps(vhost, true)
  // A user without topic permissions may use every topic, so they come before access to the vhost.
  for (const permission of topicPermissions) {
    yield step(
      { op: 'setTopicPermissions', ...permission },
      labelOf('topicPermissions', permission),
    )
  }
  for (const permission of permissions) {
    yield step({ op: 'setPermissions', ...permission }, labelOf('permissions', permission))
  }
  const exchanges = definitions.exchanges.map((exchange) => ({ exchange }))
  yield* declarationSteps('declareMissing', exchanges)
  for (const parameter of globalParameters) {
    yield step({ op: 'setGlobalParameter', ...parameter }, labelOf('globalParameters', parameter))
  }
  for (const policy of definitions.policies) {
    yield step({ op: 'setPolicy', ...policy }, labelOf('policies', policy))
  }
  const queues = definitions.queues.map((queue) => ({ queue }))
  yield* declarationSteps('declareMissing', queues)
  const bindings = definitions.bindings.map((binding) => ({ binding }))
  yield* declarationSteps('declareMissing', bindings)
  // A link starts at once. It would declare its queues itself, and lose messages that no binding takes.
  for (const parameter of parameters) {
    yield step({ op: 'setParameter', ...parameter }, labelOf('parameters', parameter))
  }
  // Last, since the vhost may have got its limit when it had more queues already.
  for (const vhost of vhosts) yield* limitSteps(vhost, false)
}

/** Many declarations as a few commands. */
export function* declarationSteps(
  op: DeclarationCommand['op'],
  declarations: readonly Declaration[],
): Generator<ImportStep> {
  for (let i = 0; i < declarations.length; i += declarationsPerStep) {
    const items = declarations.slice(i, i + declarationsPerStep)
    yield { command: { op, items }, labels: items.map(declarationLabel), count: items.length }
  }
}

/** Sends the steps, many at a time, until one is refused. `onProgress` hears how many things are done. */
export async function runSteps(
  steps: Iterable<ImportStep>,
  send: SendCommand,
  onProgress: (done: number) => void = () => {},
): Promise<RefusedStep | undefined> {
  const underWay: { readonly count: number; readonly end: Promise<RefusedStep | undefined> }[] = []
  let refused: RefusedStep | undefined
  let done = 0
  let stage: CommandName | undefined
  const takeFirst = async (): Promise<void> => {
    const first = underWay.shift()
    const refusal = await first?.end
    refused ??= refusal
    if (refusal !== undefined) return
    done += first?.count ?? 0
    onProgress(done)
  }
  for (const each of steps) {
    const mayBeUnderWay = stageOf(each) === stage ? windowSize - 1 : 0
    stage = stageOf(each)
    while (underWay.length > mayBeUnderWay) await takeFirst()
    if (refused !== undefined) break
    underWay.push({ count: each.count, end: runStep(each, send) })
  }
  while (underWay.length > 0) await takeFirst()
  return refused
}

/** Steps of one stage are under way together. The next stage relies on them, and waits for their success. */
function stageOf({ command: { op } }: ImportStep): CommandName {
  if (op === 'setUserLimits') return 'addUser'
  return op === 'changeVhost' ? 'addVhost' : op
}

async function runStep(
  { command, labels }: ImportStep,
  send: SendCommand,
): Promise<RefusedStep | undefined> {
  const answer: CommandAnswer<CommandName> = await send<CommandName>(command)
  if (answer.error !== undefined) return { label: labels[0] ?? '', error: answer.error }
  if (!('dangling' in answer)) return undefined
  const [dangling] = answer.dangling
  if (dangling !== undefined) return { label: labels[dangling] ?? '', error: endIsGone }
  if (answer.stopped === undefined) return undefined
  const { index, error } = answer.stopped
  return { label: labels[index] ?? '', error }
}

function* userSteps(user: DeclaredUser): Generator<ImportStep> {
  const { limits, ...fields } = user
  const { name } = user
  const label = labelOf('users', user)
  yield step({ op: 'addUser', ...fields }, label)
  if (limits === undefined) return
  yield step({ op: 'setUserLimits', user: name, limits, replace: true }, label, 0)
}

function* vhostSteps(vhost: DeclaredVhost): Generator<ImportStep> {
  const { name, description, tags, defaultQueueType, isProtected } = vhost
  const label = labelOf('vhosts', vhost)
  const settings = { name, description, tags, defaultQueueType, isProtected }
  if (vhost.isOnlyNamed !== true) yield step({ op: 'addVhost', ...settings }, label, 0)
  yield step({ op: 'changeVhost', ...settings }, label)
}

function* limitSteps(vhost: DeclaredVhost, ifMoreQueues: boolean): Generator<ImportStep> {
  const { name, limits } = vhost
  if (limits === undefined) return
  const label = `limits of ${labelOf('vhosts', vhost)}`
  yield step({ op: 'setVhostLimits', vhost: name, limits, replace: true, ifMoreQueues }, label, 0)
}

function step(command: OperatorCommand, label: string, count: number = 1): ImportStep {
  return { command, labels: [label], count }
}
