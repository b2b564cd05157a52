// Tries the commands of an import: the registry decides them on a copy of its topology, which is thrown
// away afterwards. So an import is checked by the very rules that it will meet, and nothing changes.

import type { OperatorCommand, TrialFinding } from '../../../shared/bus/commands.ts'
import { unpack } from '../../../shared/bus/control.ts'
import type { Declaration } from '../../../shared/definitions/declared-topology.ts'
import { faultsMax } from '../../../shared/definitions/faults.ts'
import {
  declarationLabel,
  referencesOf,
  userLabel,
  vhostLabel,
} from '../../../shared/definitions/labels.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { plainTextOf } from '../../../shared/errors.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import { noBindingTables } from '../../../shared/topology/no-binding-tables.ts'
import { Topology } from '../../../shared/topology/topology.ts'
import { changesThatMake } from '../../../shared/topology/topology-copy.ts'
import { TopologyMirror } from '../../../shared/topology/topology-mirror.ts'
import { misspeltArguments } from '../../model/topology/misspelt-arguments.ts'
import { noStats, requestsFor } from '../../model/topology/operator-declarations.ts'
import { badRequest } from '../../model/topology/refusals.ts'
import type { Registry } from '../../model/topology/registry.ts'
import { decides } from '../../model/topology/registry.ts'
import type { Actor, RegistryOp } from '../../model/topology/registry-op.ts'

/** Copies or decisions in one turn: less than a millisecond's work. */
const itemsPerTurn = 64
/** The ids of a trial lie below all real ones, so it neither meets those of the copy nor runs out. */
const firstTrialId = -(2 ** 30)

type Done = (findings: readonly TrialFinding[]) => void

/** Runs one trial at a time, since each has a copy of the topology. */
export class Trials {
  private readonly registry: Registry
  private readonly topology: Topology
  private readonly waiting: Gradual<void>[] = []

  constructor(registry: Registry, topology: Topology) {
    this.registry = registry
    this.topology = topology
  }

  add(commands: readonly Uint8Array[], done: Done): void {
    this.waiting.push(this.run(commands, done))
  }

  /** Returns whether anything was done. */
  turn(): boolean {
    const step = this.waiting[0]?.next()
    if (step?.done === true) this.waiting.shift()
    return step !== undefined
  }

  private *run(commands: readonly Uint8Array[], done: Done): Gradual<void> {
    const copy = yield* copyOf(this.topology)
    const trial = new Trial(this.registry.on(copy), copy)
    for (const [at, packed] of commands.entries()) {
      if (trial.refusals.length >= faultsMax) break
      yield* trial.run(unpack<OperatorCommand>(packed), at)
    }
    done([...trial.refusals, ...trial.doubts])
  }
}

/** Clients go on declaring meanwhile, which a mirror can cope with. No refusal depends on a binding. */
function* copyOf(topology: Topology): Gradual<Topology> {
  const mirror = new TopologyMirror(new Topology(noBindingTables))
  let count = 0
  for (const change of changesThatMake(topology, { allBindings: true })) {
    mirror.onPart([change])
    if (++count % itemsPerTurn === 0) yield
  }
  mirror.topology.lastId = firstTrialId
  return mirror.topology
}

class Trial {
  readonly refusals: TrialFinding[] = []
  readonly doubts: TrialFinding[] = []
  private readonly registry: Registry
  private readonly topology: Topology
  /** The labels of what was refused. That the binding of such a queue has no queue is no further fault. */
  private readonly refused: Set<string> = new Set()

  constructor(registry: Registry, topology: Topology) {
    this.registry = registry
    this.topology = topology
  }

  *run(command: OperatorCommand, at: number): Gradual<void> {
    if ('items' in command) {
      const requestFor = requestsFor[command.op]
      for (const [index, item] of command.items.entries()) {
        if ((index + 1) % itemsPerTurn === 0) yield
        const request = requestFor(this.topology, item)
        if (request === undefined) continue
        const error = this.decide(request.op, request.actor)
        if (error !== undefined)
          this.refuse(at, index, error, declarationLabel(item), referencesOf(recordOf(item)))
        if (command.op !== 'deleteDeclared') this.doubt(at, index, item)
      }
    } else {
      const error = decides(command.op)
        ? this.decide(command as RegistryOp, undefined)
        : badRequest(`the command '${command.op}' cannot be tried`)
      if (error !== undefined) this.refuse(at, 0, error, subjectOf(command), referencesOf(command))
    }
    yield
  }

  private decide(op: RegistryOp, actor: Actor | undefined): Refusal | undefined {
    const decision = this.registry.decide(op, actor, noStats)
    if (decision.kind === 'decided') for (const each of decision.changes) this.topology.apply(each)
    return decision.kind === 'refused' ? decision.error : undefined
  }

  private refuse(
    command: number,
    index: number,
    error: Refusal,
    subject: string | undefined,
    references: readonly string[],
  ): void {
    const isMissing = error.reason === 'notFound' || error.reason === 'noVhost'
    const causes = subject === undefined ? references : [subject, ...references]
    if (isMissing && causes.some((label) => this.refused.has(label))) return
    if (subject !== undefined) this.refused.add(subject)
    // RabbitMQ's form for policies and parameters: a heading, and a line for each problem.
    const text = plainTextOf(error).replace('Validation failed', '').trim().replaceAll('\n', '; ')
    this.refusals.push({ command, index, text, isRefusal: true })
  }

  private doubt(command: number, index: number, item: Declaration): void {
    if (this.doubts.length >= faultsMax) return
    for (const text of misspeltArguments(item))
      this.doubts.push({ command, index, text, isRefusal: false })
  }
}

/** The user or vhost that a command is to make. */
function subjectOf(command: OperatorCommand): string | undefined {
  if (command.op === 'addUser') return userLabel(command.name)
  return command.op === 'addVhost' || command.op === 'changeVhost'
    ? vhostLabel(command.name)
    : undefined
}

function recordOf(item: Declaration): object {
  return 'queue' in item ? item.queue : 'exchange' in item ? item.exchange : item.binding
}
