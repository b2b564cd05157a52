// Keeps the exchanges, lasting queues and bindings of both brokers alike. What clients declare here is declared
// there at once, since the old broker routes. What they declare there is found in its definitions.
//
// A queue that was there before the migration is never deleted there: its copy here may only have expired.

import type { Declaration, DeclaredBinding } from '../../../shared/definitions/declared-topology.ts'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { declarationSteps } from '../../../shared/definitions/import.ts'
import { ReplyCode } from '../../../shared/errors.ts'
import { isServerNamed } from '../../../shared/links/migration.ts'
import { tableToJson } from '../../../shared/message/json-table.ts'
import type { BindingRecord, QueueRecord, RouteTarget } from '../../../shared/topology/records.ts'
import type { BindingChange, TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { BrokerClient, Declaration as Request } from '../ends/broker-client.ts'
import {
  BrokerError,
  deleteQueue,
  durableQueue,
  lookUp,
  unlessRefused,
} from '../ends/broker-client.ts'
import { Attempt } from '../runtime/attempt.ts'
import type { Control } from './control.ts'
import type { Joint } from './joint.ts'
import { isInternal, kindOf, pairedIn } from './old/copied.ts'

type Binding = Omit<DeclaredBinding, 'vhost'>

/** What outlasts a broken connection to the old broker. */
export interface Ledger {
  /** The keys of what its definitions had when they were last read. */
  known: Set<string>
  /** Bindings that clients have removed here, until they are removed there. */
  readonly unbound: Map<string, Binding>
  /** The keys of the queues and exchanges that the migration has declared there. */
  readonly made: Set<string>
}

export class Declarations {
  private readonly joint: Joint
  private readonly control: Control
  private readonly here: BrokerClient
  private readonly ledger: Ledger
  /** What the old broker will not declare, with the reason. */
  private readonly refused: Map<RouteTarget, string> = new Map()

  constructor(joint: Joint, control: Control, here: BrokerClient, ledger: Ledger) {
    this.joint = joint
    this.control = control
    this.here = here
    this.ledger = ledger
  }

  onChange(change: TopologyChange): void {
    const { joint, ledger } = this
    if (change.change === 'queueDeclared') {
      const queue = joint.vhost.queues.get(change.name)
      if (queue !== undefined && isShared(queue) && !ledger.known.has(keyOf(queue)))
        joint.prepare(this.declareThere(queue))
    } else if (change.change === 'queueDeleted') {
      const key = keyOf({ kind: 'queue', name: change.name })
      if (ledger.made.delete(key)) joint.prepare(this.deleteIfUnused(change.name, Infinity))
    } else if (change.change === 'unbound') joint.prepare(this.unbindThere())
    else if (change.change === 'bound' && !ledger.known.has(bindingKey(change))) {
      const { exchanges, queues } = joint.vhost
      const to = (change.destinationKind === 'queue' ? queues : exchanges).get(change.destination)
      if (to !== undefined && isShared(to)) joint.prepare(this.bindThere(change))
    }
  }

  /** Reads the definitions of the old broker, and evens out the differences. */
  async compare(): Promise<Definitions> {
    const { joint, ledger } = this
    await this.unbindThere()
    const { definitions } = await joint.old.definitions(joint.vhost.name)
    const there = keyed(definitions)
    const before = ledger.known
    ledger.known = new Set(there.keys())
    const resources = [...joint.vhost.exchanges.values(), ...joint.vhost.queues.values()]
    const shared = resources.filter(isShared)
    const bindings = shared.flatMap(({ inbound }) => [...inbound].map(bindingOf))
    const here = new Set([...shared.map(keyOf), ...bindings.map(bindingKey)])
    const missing = [...there].filter(([key]) => !here.has(key) && !ledger.unbound.has(key))
    await joint.run(
      declarationSteps(
        'declareMissing',
        missing.map(([, each]) => each),
      ),
    )
    for (const each of shared) {
      const key = keyOf(each)
      if (there.has(key)) await this.keepAlive(each)
      if (there.has(key) || isPredeclared(each)) continue
      if (!before.has(key) || !(await this.deleteHere(each))) await this.declareThere(each)
    }
    const isThere = (kind: RouteTarget['kind'], name: string): boolean =>
      isPredeclared({ kind, name }) || there.has(keyOf({ kind, name }))
    for (const each of bindings) {
      const key = bindingKey(each)
      if (there.has(key)) continue
      // If one of its ends is gone too, the binding may only have been lost in a restart.
      const wasRemoved =
        before.has(key) &&
        isThere('exchange', each.source) &&
        isThere(each.destinationKind, each.destination)
      if (wasRemoved) await this.here.declare(requestFor('unbound', each))
      else await this.bindThere(each)
    }
    for (const record of this.refused.keys())
      if (there.has(keyOf(record))) this.refused.delete(record)
    return definitions
  }

  /** Throws while the old broker lacks something that it needs to route, since it would drop messages. */
  checkWhole(): void {
    for (const [record, reason] of this.refused) {
      if (record.deleted) this.refused.delete(record)
      else throw new Error(`they wait until this is declared there, or deleted here: ${reason}`)
    }
  }

  /** False if neither broker has the exchange. */
  async ensureExchange(name: string): Promise<boolean> {
    const exchange = this.joint.vhost.exchanges.get(name)
    if (exchange === undefined)
      return (await this.control.declare(lookAtExchange(name))) !== undefined
    if (!isPredeclared(exchange)) await this.declareThere(exchange)
    return true
  }

  /** Deletes the queues and exchanges that the old broker has only for the sake of the migration. */
  async leave(): Promise<void> {
    for (const key of this.ledger.made) {
      const [kind, name] = JSON.parse(key) as [string, string]
      if (kind === 'queue') await this.deleteIfUnused(name, 0)
      else await this.control.declare({ op: 'exchangeDelete', exchange: name, ifUnused: false })
    }
  }

  private async declareThere(record: RouteTarget): Promise<void> {
    const { arguments: table, autoDelete, durable, name } = record
    const common = { passive: false, durable, autoDelete, arguments: table }
    const request =
      record.kind === 'queue'
        ? ({ op: 'queueDeclare', queue: name, exclusive: false, ...common } as const)
        : ({
            op: 'exchangeDeclare',
            exchange: name,
            type: record.type,
            internal: record.internal,
            ...common,
          } as const)
    if ((await this.control.inTurn((client) => lookUp(client, request))) !== undefined) return
    let refusal = await this.tryThere(request)
    // Messages only pass through there, so any queue of that name will do.
    if (refusal !== undefined && record.kind === 'queue' && record.type !== 'stream')
      refusal = await this.tryThere(durableQueue(name, []))
    if (refusal !== undefined) this.refused.set(record, `${record.kind} '${name}': ${refusal}`)
    else if (!goesByItself(record)) this.ledger.made.add(keyOf(record))
  }

  /** Gives the reason of a refusal. That can close the connection, so the request has one of its own. */
  private async tryThere(request: Request): Promise<string | undefined> {
    const attempt = new Attempt(this.joint.host, this.joint.attempt.title)
    const broken = attempt.ended.then(() => Promise.reject(new Error(attempt.reason)))
    try {
      await Promise.race([
        this.joint.connectThere(attempt).then((there) => there.declare(request)),
        broken,
      ])
      return undefined
    } catch (error) {
      if (error instanceof BrokerError) return error.message
      throw error
    } finally {
      attempt.finish()
      await attempt.close()
    }
  }

  private async bindThere(binding: Binding): Promise<void> {
    const { destination, destinationKind, source } = binding
    const to =
      this.joint.vhost[destinationKind === 'queue' ? 'queues' : 'exchanges'].get(destination)
    if (to === undefined || (await this.control.declare(requestFor('bound', binding)))) return
    // One of its ends is missing there.
    if (!(await this.ensureExchange(source)) || to.deleted) return
    if (!isPredeclared(to)) await this.declareThere(to)
    await this.control.declare(requestFor('bound', binding))
  }

  private async unbindThere(): Promise<void> {
    const { unbound } = this.ledger
    const requests = [...unbound].map(async ([key, binding]) => {
      await this.control.declare(requestFor('unbound', binding))
      if (unbound.get(key) === binding) unbound.delete(key)
    })
    await Promise.all(requests)
  }

  private async deleteIfUnused(queue: string, messagesMax: number): Promise<void> {
    const found = await this.control.look(queue)
    if (found?.consumers === 0 && found.messages <= messagesMax)
      await this.control.inTurn((client) => deleteQueue(client, queue))
  }

  /** A queue's clients may be on the old broker, so its copy here must not expire before it does there. */
  private async keepAlive(record: RouteTarget): Promise<void> {
    if (record.kind === 'queue' && record.settings.expiresMs !== undefined)
      await lookUp(this.here, durableQueue(record.name, []))
  }

  /** False if it is in use. Publishers here may need an exchange without any sign of that. */
  private async deleteHere(record: RouteTarget): Promise<boolean> {
    if (record.kind === 'exchange' || record.type === 'stream') return false
    if ((await this.joint.uses()).uses.some(({ id }) => id === record.id)) return false
    // A quorum queue takes no conditions.
    const ifEmpty = record.type === 'classic'
    const request = { op: 'queueDelete', queue: record.name, ifUnused: ifEmpty, ifEmpty } as const
    const deleted = await unlessRefused(ReplyCode.PRECONDITION_FAILED, this.here.declare(request))
    return deleted !== undefined
  }
}

/** To be called for each change, whether the old broker can be reached or not. */
export function noteUnbinding(
  { known, unbound }: Ledger,
  change: BindingChange,
  to: RouteTarget,
): void {
  const key = bindingKey(change)
  if (change.change === 'bound') unbound.delete(key)
  else if (isShared(to)) {
    known.delete(key)
    unbound.set(key, change)
  }
}

export function kindHere(queue: QueueRecord): ReturnType<typeof kindOf> {
  if (queue.type === 'stream') return 'stream'
  return kindOf({ ...queue, autoDelete: queue.autoDelete || queue.owner !== undefined })
}

export function requestFor(change: BindingChange['change'], binding: Binding): Request {
  const { arguments: table, destination, routingKey, source } = binding
  const isBound = change === 'bound'
  const common = { routingKey, arguments: table }
  return binding.destinationKind === 'queue'
    ? { op: isBound ? 'queueBind' : 'queueUnbind', queue: destination, exchange: source, ...common }
    : { op: isBound ? 'exchangeBind' : 'exchangeUnbind', destination, source, ...common }
}

export function bindingOf(record: BindingRecord): Binding {
  const { arguments: table, destination, routingKey, source } = record
  return {
    source: source.name,
    destinationKind: destination.kind,
    destination: destination.name,
    routingKey,
    arguments: table,
  }
}

function isShared(record: RouteTarget): boolean {
  if (record.kind === 'exchange') return !isInternal(record)
  return ['paired', 'stream'].includes(kindHere(record))
}

function goesByItself(record: RouteTarget): boolean {
  return record.kind === 'queue' ? record.settings.expiresMs !== undefined : record.autoDelete
}

function isPredeclared({ kind, name }: Pick<RouteTarget, 'kind' | 'name'>): boolean {
  return kind === 'exchange' && (name === '' || isServerNamed(name))
}

function lookAtExchange(exchange: string): Request {
  const flags = { passive: true, durable: true, autoDelete: false, internal: false }
  return { op: 'exchangeDeclare', exchange, type: 'direct', ...flags, arguments: [] }
}

function keyed(definitions: Definitions): Map<string, Declaration> {
  const { bindings, exchanges, queues } = pairedIn(definitions)
  return new Map<string, Declaration>([
    ...exchanges.map(
      (exchange) => [keyOf({ kind: 'exchange', ...exchange }), { exchange }] as const,
    ),
    ...queues.map((queue) => [keyOf({ kind: 'queue', ...queue }), { queue }] as const),
    ...bindings.map((binding) => [bindingKey(binding), { binding }] as const),
  ])
}

function keyOf({ kind, name }: Pick<RouteTarget, 'kind' | 'name'>): string {
  return JSON.stringify([kind, name])
}

/** Definitions are JSON, so the widths of numbers must not count. */
function bindingKey(binding: Binding): string {
  const { arguments: table, destination, destinationKind, routingKey, source } = binding
  const sorted = table.toSorted(([one], [other]) => (one < other ? -1 : 1))
  return JSON.stringify([source, destinationKind, destination, routingKey, tableToJson(sorted)])
}
