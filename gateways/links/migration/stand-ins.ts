// A queue that goes with its client has a stand-in on the old broker, with the same bindings. So has each address
// for direct replies.

import { isServerNamed, migrationTag, outboxName } from '../../../shared/links/migration.ts'
import { PropertyFlag, withProperties } from '../../../shared/message/properties.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { BindingChange, TopologyChange } from '../../../shared/topology/topology-change.ts'
import type { BrokerClient } from '../ends/broker-client.ts'
import { BrokerError, declareIfMissing, durableQueue } from '../ends/broker-client.ts'
import { connectLocal } from '../ends/local/client.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { LinkMessage } from '../runtime/message.ts'
import { routeTo } from '../runtime/transforms.ts'
import { Control } from './control.ts'
import type { Declarations } from './declarations.ts'
import { bindingOf, kindHere, requestFor } from './declarations.ts'
import type { Joint, Part } from './joint.ts'
import type { Leg } from './legs.ts'
import { unpackForm } from './mqtt/topics.ts'

const prefix = `${migrationTag}.`
const directReply = 'amq.rabbitmq.reply-to.'
const prefetch = 200
/** Nobody tells when a client has stopped waiting for direct replies. */
const replyMsMax = 600_000
/** Each has a connection, and a client can make up any number of addresses. */
const repliesMax = 500

interface StandIn {
  readonly leg: Leg
  /** Only the connection that has declared an exclusive queue may bind it. */
  control?: Control | undefined
  /** Only for direct replies: when the last request has named it. */
  askedAt?: number
  wasRefused?: boolean
}

export class StandIns implements Part {
  private readonly joint: Joint
  private readonly declarations: Declarations
  /** By the name here. */
  private readonly all: Map<string, StandIn> = new Map()
  private isClosed = false

  constructor(joint: Joint, declarations: Declarations) {
    this.joint = joint
    this.declarations = declarations
    for (const queue of joint.vhost.queues.values()) this.onDeclared(queue)
    joint.repeat(replyMsMax / 10, async () => {
      for (const [name, { askedAt }] of this.all)
        if (askedAt !== undefined && joint.host.now() - askedAt > replyMsMax) void this.remove(name)
    })
  }

  onChange(change: TopologyChange): void {
    if (change.change === 'queueDeclared') this.onDeclared(this.joint.vhost.queues.get(change.name))
    else if (change.change === 'queueDeleted') this.joint.prepare(this.remove(change.name))
    else if (change.change === 'bound' || change.change === 'unbound') this.onBinding(change)
  }

  /** Makes a request name the stand-in of its reply queue. Gives what it has to wait for. */
  admit(message: LinkMessage): Promise<void> | undefined {
    const name = replyToOf(message)
    if (name === undefined || !isServerNamed(name)) return undefined
    const standIn = this.all.get(name)
    if (standIn === undefined)
      return name.startsWith(directReply) ? this.addForReplies(name) : undefined
    if (standIn.askedAt !== undefined) standIn.askedAt = this.joint.host.now()
    setReplyTo(message, prefix + name)
    return undefined
  }

  async fetchRest(): Promise<number> {
    const counts = [...this.all].map(async ([name, { control, leg }]) => {
      if (control === undefined) return 0
      const found = await Promise.race([control.look(nameThere(name)), this.joint.pause(1000)])
      return (found?.messages ?? 0) + (leg.isQuiet() ? 0 : 1)
    })
    return (await Promise.all(counts)).reduce((sum, each) => sum + each, 0)
  }

  giveBack(): Promise<number> {
    return Promise.resolve(0)
  }

  async onClosed(): Promise<void> {
    this.isClosed = true
    await Promise.all([...this.all.keys()].map((name) => this.remove(name)))
  }

  private onDeclared(queue: QueueRecord | undefined): void {
    if (this.isClosed || queue === undefined || queue.name === outboxName) return
    if (kindHere(queue) === 'temporary' && !this.all.has(queue.name))
      this.joint.prepare(this.add(queue.name, queue).tried)
  }

  private onBinding(change: BindingChange): void {
    const standIn =
      change.destinationKind === 'queue' ? this.all.get(change.destination) : undefined
    if (standIn?.control === undefined) return
    // If this fails, the leg has failed, and binds anew when it opens again.
    const bound = this.bind(standIn.control, change.change, change).catch(() => undefined)
    this.joint.prepare(Promise.race([bound, this.joint.pause(10_000)]))
  }

  private addForReplies(name: string): Promise<void> {
    const others = [...this.all].filter(([, { askedAt }]) => askedAt !== undefined)
    others.sort(([, one], [, other]) => (other.askedAt ?? 0) - (one.askedAt ?? 0))
    for (const [oldest] of others.slice(repliesMax - 1)) void this.remove(oldest)
    return this.add(name, undefined).tried
  }

  private add(name: string, queue: QueueRecord | undefined): Leg {
    const leg = this.joint.legs.start(`queue '${name}'`, 'fetched', (attempt) =>
      this.open(attempt, standIn, name, queue),
    )
    const standIn: StandIn = queue === undefined ? { leg, askedAt: this.joint.host.now() } : { leg }
    this.all.set(name, standIn)
    return leg
  }

  private async remove(name: string): Promise<void> {
    const standIn = this.all.get(name)
    this.all.delete(name)
    await standIn?.leg.stop()
  }

  private async open(
    attempt: Attempt,
    standIn: StandIn,
    name: string,
    queue: QueueRecord | undefined,
  ): Promise<void> {
    const there = await this.joint.connectThere(attempt)
    const its = nameThere(name)
    // If the old broker has refused the arguments, a plain queue will do.
    const shared = standIn.wasRefused === true ? undefined : queue
    await declareStandIn(there, its, shared).catch((error: unknown) => {
      standIn.wasRefused = error instanceof BrokerError
      throw error
    })
    const control = new Control(there)
    standIn.control = control
    attempt.defer(() => {
      standIn.control = undefined
    })
    for (const each of [...(queue?.inbound ?? [])])
      await this.bind(control, 'bound', bindingOf(each))
    // A direct reply is published as by a client, since the address may be one of the old broker's.
    const here = await (queue === undefined
      ? connectLocal(attempt, this.joint.vhost.name)
      : this.joint.connectHere(attempt, queue.id))
    const ackMode = 'on-confirm'
    const toName = routeTo('', name)
    attempt.forward(
      await there.openSource({ queue: its, tag: migrationTag, prefetch, ackMode, arguments: [] }),
      await here.openDestination({ ackMode, queue: undefined }),
      {
        ackMode,
        transforms: [
          restoreReplyTo,
          unpackForm,
          (message) => message.exchange() !== '' || toName(message),
        ],
      },
    )
  }

  private async bind(
    control: Control,
    change: BindingChange['change'],
    binding: ReturnType<typeof bindingOf>,
  ): Promise<void> {
    const request = requestFor(change, { ...binding, destination: nameThere(binding.destination) })
    if ((await control.declare(request)) !== undefined || change === 'unbound') return
    if (await this.declarations.ensureExchange(binding.source)) await control.declare(request)
  }
}

/** A request that comes back from the old broker is answered here. */
export function restoreReplyTo(message: LinkMessage): boolean {
  const name = replyToOf(message)
  if (name?.startsWith(prefix)) setReplyTo(message, name.slice(prefix.length))
  return true
}

/** Clients on both brokers may share a queue that is deleted with its last consumer. */
function declareStandIn(
  there: BrokerClient,
  name: string,
  queue: QueueRecord | undefined,
): Promise<unknown> {
  if (queue === undefined || queue.owner !== undefined || isServerNamed(queue.name))
    return there.declare({ ...durableQueue(name, []), durable: false, exclusive: true })
  const { arguments: table, durable } = queue
  return declareIfMissing(there, { ...durableQueue(name, table), durable, autoDelete: true })
}

function nameThere(name: string): string {
  return isServerNamed(name) ? prefix + name : name
}

function replyToOf(message: LinkMessage): string | undefined {
  const { at, view } = message.props
  return (view.getUint16(at) & PropertyFlag.replyTo) === 0
    ? undefined
    : message.properties().replyTo
}

function setReplyTo(message: LinkMessage, replyTo: string): void {
  message.props.set(withProperties(message.props.bytes(), { replyTo }))
}
