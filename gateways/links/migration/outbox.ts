// The outbox of a vhost has what clients have published here. It goes to the old broker, which routes it, until
// that is closed. Then it is routed here.

import { ReplyCode } from '../../../shared/errors.ts'
import { migrationTag, outboxName } from '../../../shared/links/migration.ts'
import { fieldOf, textField, textOf } from '../../../shared/message/value.ts'
import type { BrokerClient } from '../ends/broker-client.ts'
import { durableQueue, unlessRefused } from '../ends/broker-client.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Source, Transform } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'
import { removeUserId, routeTo, setHeaders } from '../runtime/transforms.ts'
import type { Declarations } from './declarations.ts'
import type { Admit } from './gate.ts'
import { gated } from './gate.ts'
import type { Joint } from './joint.ts'
import type { Leg, Legs } from './legs.ts'
import type { StandIns } from './stand-ins.ts'

const ackMode = 'on-confirm'
const prefetch = 1000
const toNowhere = routeTo('', migrationTag)

export class Outbox {
  private readonly joint: Joint
  private readonly here: BrokerClient
  /** Starts the leg that empties it at present. */
  private start: (() => Leg) | undefined
  private leg: Leg | undefined
  private isReleased = false

  constructor(joint: Joint, here: BrokerClient) {
    this.joint = joint
    this.here = here
  }

  exists(): boolean {
    return this.joint.vhost.queues.has(outboxName)
  }

  async declare(): Promise<void> {
    const queue = durableQueue(outboxName, [['x-queue-type', textField('classic')]])
    await this.here.declare({ ...queue, generated: true })
  }

  async waiting(): Promise<number> {
    const outbox = this.joint.vhost.queues.get(outboxName)
    const use = (await this.joint.uses()).uses.find(({ id }) => id === outbox?.id)
    return use === undefined ? 0 : use.ready + use.held
  }

  send(declarations: Declarations, standIns: StandIns, forMqtt: Transform): void {
    this.run('publishes to the old broker', 'sent', (attempt) =>
      this.openThere(attempt, declarations, standIns, forMqtt),
    )
  }

  release(): void {
    if (this.isReleased || !this.exists()) return
    this.isReleased = true
    this.run('publishes that have waited', 'none', (attempt) => this.openHere(attempt))
  }

  async stop(): Promise<void> {
    await this.leg?.stop()
  }

  /** False if it is not empty. */
  async delete(): Promise<boolean> {
    if (!this.exists()) return true
    if ((await this.waiting()) > 0) return false
    await this.stop()
    const request = {
      op: 'queueDelete',
      queue: outboxName,
      ifUnused: false,
      ifEmpty: true,
    } as const
    if (await unlessRefused(ReplyCode.PRECONDITION_FAILED, this.here.declare(request))) return true
    this.leg = this.start?.()
    return false
  }

  private run(...leg: Parameters<Legs['start']>): void {
    this.start = () => this.joint.legs.start(...leg)
    this.leg = this.start()
  }

  private async openThere(
    attempt: Attempt,
    declarations: Declarations,
    standIns: StandIns,
    forMqtt: Transform,
  ): Promise<void> {
    const { joint } = this
    const there = await joint.connectThere(attempt)
    const order = new OrderOfEvents(joint)
    /** Whether each exists. To publish to a missing one would close the channel. */
    const exchanges = new Map<string, boolean>()
    const admit: Admit = (message, sent) => {
      const exchange = message.exchange()
      const exists = exchanges.get(exchange)
      if (exists === undefined)
        return declarations.ensureExchange(exchange).then((is) => exchanges.set(exchange, is))
      if (!exists) {
        exchanges.delete(exchange)
        toNowhere(message)
      }
      const before = order.admit(sent)
      if (before === undefined) declarations.checkWhole()
      return before ?? standIns.admit(message)
    }
    const destination = await there.openDestination({ ackMode, queue: undefined })
    const transforms = [order.onArrival, forMqtt, restoreBcc]
    if (!joint.state().isImpersonator) transforms.push(removeUserId)
    attempt.forward(await this.openSource(attempt), gated(attempt, destination, admit), {
      ackMode,
      transforms,
    })
  }

  private async openHere(attempt: Attempt): Promise<void> {
    const here = await this.joint.connectHere(attempt)
    const destination = await here.openDestination({ ackMode, queue: undefined })
    attempt.forward(await this.openSource(attempt), destination, {
      ackMode,
      transforms: [(message) => this.joint.vhost.exchanges.has(message.exchange())],
    })
  }

  private async openSource(attempt: Attempt): Promise<Source> {
    const here = await this.joint.connectHere(attempt)
    return here.openSource({
      queue: outboxName,
      tag: migrationTag,
      prefetch,
      ackMode,
      arguments: [],
    })
  }
}

/** A client that binds a queue and then publishes counts on the binding, so a message waits for all before it. */
class OrderOfEvents {
  private readonly preparations: Joint['preparations']
  private arrived = 0
  /** So many messages have nothing to wait for. */
  private prepared = 0

  constructor({ preparations }: Joint) {
    this.preparations = preparations
  }

  readonly onArrival = (): boolean => {
    this.arrived++
    return true
  }

  admit(sent: number): Promise<void> | undefined {
    const arrived = Math.max(this.arrived, sent + 1)
    if (this.preparations.size === 0) this.prepared = arrived
    if (sent < this.prepared) return undefined
    return Promise.all(this.preparations).then(() => {
      this.prepared = arrived
    })
  }
}

/** The gateway has taken the header off, and has kept its keys with those of CC. */
function restoreBcc(message: LinkMessage): boolean {
  const keys = message.furtherKeys()
  if (keys.length === 0) return true
  const header = fieldOf(message.headers(), 'CC')
  const shown = (header?.type === 'A' ? header.value : []).map(textOf)
  const blind = keys.filter((key) => !shown.includes(key))
  if (blind.length > 0) setHeaders(message, [['BCC', { type: 'A', value: blind.map(textField) }]])
  return true
}
