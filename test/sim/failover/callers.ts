// Remote procedure calls. Callers put requests into one durable queue, and responders send each back to the address
// that it names. A caller reacts to nothing but the end of its connection, so its address has to last as long.

import { composite } from '../../../gateways/amqp10/codec/composite.ts'
import type { Attach } from '../../../gateways/amqp10/session/attach-frame.ts'
import { terminusOf } from '../../../gateways/amqp10/session/attach-frame.ts'
import type { AmqpValue } from '../../../shared/amqp10/value.ts'
import { NULL, utf8 } from '../../../shared/amqp10/value.ts'
import type { Frame } from '../../support/amqp10-peer.ts'
import { bodyOf, dataMessage, section } from '../../support/amqp10-peer.ts'
import type { Incoming } from '../../support/raw-client.ts'
import { numberOf } from '../../support/raw-client.ts'
import { AmqpClient } from './amqp-client.ts'
import { Amqp10Client, accepted } from './amqp10-client.ts'
import type { SimClient } from './client.ts'
import type { SimCluster } from './cluster.ts'
import { Numbers } from './numbers.ts'
import type { Task } from './scheduler.ts'
import { StompClient } from './stomp-client.ts'

const requests = 'requests'
const directReplyTo = 'amq.rabbitmq.reply-to'

export function createCallers(cluster: SimCluster): SimClient[] {
  const responders = [0, 1].map((index) => new Responder(cluster, `responder-${index}`))
  const callers = [0, 1].flatMap((index) => [
    new AmqpCaller(cluster, `amqp-${index}`),
    new Amqp10Caller(cluster, `amqp10-${index}`),
    new StompCaller(cluster, `stomp-${index}`),
  ])
  return [...responders, ...callers]
}

function hasQueue({ leaders }: SimCluster): boolean {
  return leaders
    .flatMap(({ threads }) => threads)
    .every(({ shard }) => shard.state.topology.vhosts.get('/')?.queues.has(requests))
}

/** It acknowledges a request when the reply is confirmed. */
class Responder extends AmqpClient {
  private readonly waiting: Incoming[] = []

  protected *script(): Task {
    this.waiting.length = 0
    yield* this.logIn()
    yield* this.call('confirm.select')
    yield* this.call('queue.declare', { queue: requests, durable: true })
    yield* this.call('basic.consume', { queue: requests })
    this.isPrepared = true
    for (; ; yield) {
      const request = this.waiting.shift()
      if (request === undefined) continue
      this.publish('', String(request.properties?.replyTo), String(request.body), {
        mandatory: false,
      })
      yield* this.next('basic.ack')
      this.send('basic.ack', { deliveryTag: numberOf(request, 'deliveryTag') })
    }
  }

  protected override takes(method: Incoming): boolean {
    if (method.name !== 'basic.deliver') return super.takes(method)
    this.waiting.push(method)
    return true
  }
}

class AmqpCaller extends AmqpClient {
  private readonly numbers = new Numbers(this.cluster, this.name)
  private readonly isDirect = this.random.chance(0.6)
  private readonly noAck = this.isDirect || this.random.chance(0.5)

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const { noAck } = this
    yield* this.waitFor('the queue', () => hasQueue(this.cluster))
    yield* this.logIn()
    yield* this.call('confirm.select')
    const queue = this.isDirect
      ? directReplyTo
      : String((yield* this.call('queue.declare', { exclusive: true })).fields['queue'])
    yield* this.call('basic.consume', { queue, noAck })
    this.isPrepared = true
    yield* this.numbers.circulate(noAck, (body) => this.request(queue, body))
  }

  protected override takes(method: Incoming): boolean {
    if (this.cluster.hadLateGateway && !this.isDirect) {
      if (method.name === 'basic.cancel') return true
      if (method.name === 'channel.close') return this.giveUp(method)
    }
    if (method.name !== 'basic.deliver') return super.takes(method)
    this.numbers.onMessage(method.body)
    if (!this.noAck) this.send('basic.ack', { deliveryTag: numberOf(method, 'deliveryTag') })
    return true
  }

  private *request(replyTo: string, body: string): Task {
    this.publish('', requests, body, { replyTo })
    yield* this.next('basic.ack')
  }
}

const [receiving, sending] = [0, 1]

class Amqp10Caller extends Amqp10Client {
  private readonly numbers = new Numbers(this.cluster, this.name)
  private readonly isDirect = this.random.chance(0.5)
  private nextDeliveryId = 0

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const { isDirect, peer } = this
    this.nextDeliveryId = 0
    yield* this.waitFor('the queue', () => hasQueue(this.cluster))
    yield* this.logIn()
    const capabilities = [isDirect ? 'rabbitmq:volatile-queue' : 'temporary-queue']
    peer.send(0, 'attach', {
      name: 'replies',
      handle: receiving,
      role: true,
      sndSettleMode: isDirect ? 1 : 0,
      source: composite('source', { dynamic: true, expiryPolicy: 'link-detach', capabilities }),
    })
    const { performative } = yield* this.next('attach')
    const address = terminusOf(performative as Attach, 'source')?.address ?? NULL
    peer.grant(receiving, 10_000, { deliveryCount: 0 })
    peer.send(0, 'attach', {
      name: 'requests',
      handle: sending,
      role: false,
      target: composite('target', { address: utf8(`/queues/${requests}`) }),
      initialDeliveryCount: 0,
    })
    yield* this.next('attach')
    this.isPrepared = true
    yield* this.numbers.circulate(isDirect, (body) => this.request(address, body))
  }

  protected override takes(frame: Frame): boolean {
    const { performative, payload } = frame
    if (performative.kind === 'flow') return true
    if (performative.kind === 'detach' && this.cluster.hadLateGateway) return true
    if (performative.kind !== 'transfer') return super.takes(frame)
    this.numbers.onMessage(bodyOf(payload))
    const first = performative.deliveryId ?? 0
    if (!this.isDirect)
      this.peer.send(0, 'disposition', { role: true, first, settled: true, state: accepted })
    return true
  }

  private *request(replyTo: AmqpValue, body: string): Task {
    const durable = section(0x70, { type: 'list', value: [{ type: 'boolean', value: true }] })
    const properties = section(0x73, { type: 'list', value: [NULL, NULL, NULL, NULL, replyTo] })
    this.note(`publishes ${body}`)
    const message = Buffer.concat([durable, properties, dataMessage(body)])
    this.peer.transfer(sending, this.nextDeliveryId++, message)
    yield* this.next('disposition')
  }
}

class StompCaller extends StompClient {
  private readonly numbers = new Numbers(this.cluster, this.name)

  override missing(): string | undefined {
    return super.missing() ?? this.numbers.missing
  }

  protected *script(): Task {
    const headers = {
      destination: `/amq/queue/${requests}`,
      'reply-to': '/temp-queue/replies',
      persistent: 'true',
    }
    yield* this.waitFor('the queue', () => hasQueue(this.cluster))
    yield* this.logIn()
    this.isPrepared = true
    yield* this.numbers.circulate(true, (body) => this.call('SEND', headers, body))
  }

  protected onMessage(body: string): void {
    this.numbers.onMessage(body)
  }
}
