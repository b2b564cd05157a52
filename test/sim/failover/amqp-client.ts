// A client of AMQP 0-9-1 with one channel.

import type { Socket } from 'node:net'
import { amqp091 } from '../../../gateways/amqp091/index.ts'
import type { Protocol } from '../../../gateways/host/protocol.ts'
import type { FieldTable } from '../../support/amqp-wire.ts'
import { PROTOCOL_HEADER } from '../../support/amqp-wire.ts'
import type { Incoming } from '../../support/raw-client.ts'
import { RawClient } from '../../support/raw-client.ts'
import type { Task } from './scheduler.ts'
import { ScriptedClient } from './scripted-client.ts'

const connectionForced = 320

interface PublishOptions {
  readonly headers?: FieldTable
  readonly replyTo?: string
  readonly mandatory?: boolean
}

export abstract class AmqpClient extends ScriptedClient<Incoming> {
  protected readonly protocol: Protocol = amqp091
  private raw!: RawClient

  protected attach(socket: Socket): () => Incoming[] {
    this.raw = new RawClient(socket)
    return () => this.raw.takeAll()
  }

  protected describe({ name, fields, body }: Incoming): string {
    return name === 'connection.start' ? name : [name, ...Object.values(fields), body].join(' ')
  }

  protected takes(method: Incoming): boolean {
    if (method.fields['replyCode'] === connectionForced) return this.giveUp(method)
    return /\.(close|nack|return|cancel)$/.test(method.name) && this.giveUp(method, false)
  }

  protected *logIn(): Task {
    this.raw.write(PROTOCOL_HEADER)
    yield* this.next('connection.start')
    this.raw.startOk()
    this.raw.tuneOk(yield* this.next('connection.tune'))
    yield* this.call('connection.open', { virtualHost: '/' })
    yield* this.call('channel.open')
  }

  protected send(name: string, fields: FieldTable = {}): void {
    this.note(`sent ${name} ${JSON.stringify(fields)}`)
    this.raw.send(name.startsWith('connection.') ? 0 : 1, name, fields)
  }

  protected publish(
    exchange: string,
    routingKey: string,
    body: string,
    { headers = {}, replyTo, mandatory = true }: PublishOptions = {},
  ): void {
    this.note(`publishes ${body}`)
    this.raw.publish(1, {
      exchange,
      routingKey,
      body,
      mandatory,
      properties: { deliveryMode: 2, headers, ...(replyTo && { replyTo }) },
    })
  }

  protected *call(name: string, fields?: FieldTable): Generator<void, Incoming> {
    this.send(name, fields)
    return yield* this.next(name)
  }
}
