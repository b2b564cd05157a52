// Takes what a client publishes to the bus, and answers with the acknowledgement.
//
//   QoS 1   PUBLISH -> entry .. confirm -> PUBACK
//   QoS 2   PUBLISH -> entry .. confirm -> PUBREC;  PUBREL -> (forgotten, durably) -> PUBCOMP
//
// A session that outlives its connection must remember the id of a QoS 2 message from its PUBLISH
// to its PUBCOMP, even if the broker crashes. So each id is itself a message, in queues of the
// session. One publish puts the id there and the message where it is routed, in one record of each
// shard's log: after a crash, a shard has both or neither. When the client then sends its PUBLISH
// again, the message goes only to the shards that lack it.

import { mapKey } from '../../../shared/text-map.ts'
import { Wait } from '../../bus/bus-connection.ts'
import { PacketType, Reason } from '../codec/constants.ts'
import type { PacketDecoder } from '../codec/decoder.ts'
import { fault, protocolError } from '../codec/fault.ts'
import { PropertyScan } from '../codec/property-scan.ts'
import { isOwnTopic } from '../mapping/topic.ts'
import type { TopicHead } from '../mapping/topic-head.ts'
import { Awaited, AwaitedConfirms } from './awaited-confirms.ts'
import type { Client } from './client.ts'
import type { Publish } from './publishing.ts'
import { Publishing } from './publishing.ts'
import { mayPublish } from './queue-requests.ts'
import type { ReceivedIds } from './received-ids.ts'
import type { RetainedStore } from './retained-store.ts'
import type { Retries } from './retries.ts'

export class Inbound {
  readonly awaited: AwaitedConfirms
  /** Ids of the QoS 2 messages that the client has published and not released yet. */
  readonly received: ReceivedIds
  private readonly client: Client
  private readonly retained: RetainedStore
  private readonly publishing: Publishing
  /** Topics that the client has given a number to (topic aliases of MQTT 5). */
  private aliases: Map<number, Uint8Array> | undefined
  /**
   * Topics to which the client may publish retained messages, so that the registry is asked once
   * for each.
   */
  private retainable: Set<string> | undefined
  private retainableUntil = 0
  /** Until this time the client is known to have permission for all topics. */
  private retainsAllUntil: number
  /** The last answer of the registry. It is used once even if `retainable` was cleared meanwhile. */
  private lastAnswer: { readonly topic: string; readonly allowed: boolean } | undefined
  private expectsConfirms = true
  /** A new message takes another way to a shard than a repaired one, and could overtake it until that is on disk. */
  private unstoredRepairs = 0
  /** Set while `afterConfirms` waits. It looks whether the wait is over. */
  private checkEnd: (() => void) | undefined

  constructor(client: Client, received: ReceivedIds, retained: RetainedStore) {
    this.client = client
    this.received = received
    this.awaited = new AwaitedConfirms()
    this.retained = retained
    this.publishing = new Publishing(client, client.host)
    this.aliases = undefined
    this.retainable = undefined
    this.retainsAllUntil = 0
    this.lastAnswer = undefined
  }

  // HOT: once per PUBLISH
  /**
   * Publishes the packet that the decoder stands at. False means that it has to wait, and that the
   * caller tries the same packet again later.
   */
  publish(decoder: PacketDecoder): boolean {
    const { client } = this
    const { qos, packetId } = decoder
    client.counters.received++
    scan.scan(decoder.bytes, decoder.propsAt, decoder.propsSize)
    // A publish that is repeated may set a topic alias too.
    this.findTopic(decoder)
    if (qos > 0 && !this.needsPublishing(decoder)) return true
    if (isOwnTopic(firstLevels(this.publishing.head))) return this.refuseBrokerTopic(decoder)
    const isKept = decoder.retain && this.mayRetain()
    if (isKept === undefined) return false
    if (qos === 2 && client.durable && !this.received.ready()) return false
    publish.qos = qos
    publish.retain = decoder.retain
    publish.packetId = packetId
    const isOnce = qos === 2 && this.received.queued
    publish.idKey = isOnce ? this.received.key : noKey
    publish.bytes = decoder.bytes
    publish.propsAt = decoder.propsAt
    publish.propsSize = decoder.propsSize
    publish.payloadBytes = decoder.bytes
    publish.payloadAt = decoder.payloadAt
    publish.payloadSize = decoder.payloadSize
    if (qos === 2 && this.received.stateOf(packetId, decoder.retain) === 'partial')
      return this.repair(packetId, isKept)
    if (this.unstoredRepairs > 0 || !this.publishing.publish(publish)) {
      client.bus.waits |= Wait.bus
      return false
    }
    let sequence = -1
    if (qos > 0) sequence = this.awaited.push(packetId, qos === 2 ? Awaited.qos2 : 0)
    if (qos === 2) this.received.add(packetId)
    if (isKept) this.keepRetained(sequence)
    return true
  }

  /** The client has sent PUBREL: it will not repeat the message, so its id can be forgotten. */
  release(packetId: number): void {
    const { client } = this
    if (!this.received.release(packetId)) {
      client.ack(PacketType.pubcomp, packetId, Reason.packetIdNotFound)
    }
  }

  onConfirm(count: number, nack: boolean): void {
    // After a change of the leader, a nack may stand for a message that has arrived, whose id has to stay.
    if (!this.expectsConfirms) return
    this.awaited.confirm(count, nack)
    this.flush()
  }

  /**
   * Adds what is known of a publish. `sequence` counts publishes that wait for a confirm, as an
   * int32.
   */
  mark(sequence: number, bits: number): void {
    this.awaited.mark(sequence, bits)
  }

  // HOT: once per batch of confirms
  /** Sends the acknowledgements that are due. */
  flush(): void {
    const { awaited } = this
    while (awaited.ready()) {
      const packetId = awaited.firstId()
      this.acknowledge(packetId, awaited.take())
    }
    this.checkEnd?.()
  }

  /**
   * The connection has ended. Calls `done` when the ids of rejected publishes are removed, since the
   * next connection takes each id that it finds for a message that is safe.
   */
  afterConfirms(retries: Retries, done: () => void): void {
    const { client, received } = this
    const giveUpAt = client.host.now() + lastConfirmsMs
    this.checkEnd = () => {
      if (!client.bus.closed) {
        // This also gives back the window, which the ids need to come.
        const isSettled = client.bus.retry() && !received.hasDoubtfulIds()
        if (!isSettled && this.expectsConfirms && client.host.now() < giveUpAt) return
      }
      this.checkEnd = undefined
      if (!client.bus.closed) done()
    }
    received.afterDelivery = () => this.checkEnd?.()
    retries.untilDone(() => {
      this.checkEnd?.()
      return this.checkEnd === undefined
    })
  }

  /** The permissions of the user have changed. */
  forgetPermissions(): void {
    this.retainable = undefined
    this.retainsAllUntil = 0
    this.lastAnswer = undefined
  }

  /** The confirms that are missing may never come, so nothing waits for them. */
  giveUpConfirms(): void {
    this.expectsConfirms = false
    this.checkEnd?.()
  }

  /**
   * Publishes a message again to the shards that lack it after a crash. False means that there is
   * no room now; the shards that have got it are remembered.
   */
  private repair(packetId: number, isKept: boolean): boolean {
    const { client, received } = this
    for (const shard of received.lacking(packetId)) {
      if (!this.publishing.publish(publish, shard)) {
        client.bus.waits |= Wait.bus
        return false
      }
      received.onResent(packetId, shard)
      this.unstoredRepairs++
      client.sync(shard, () => this.unstoredRepairs--)
    }
    received.onRepairSent(packetId)
    const done = (): void => received.onRepairStep(packetId)
    if (isKept) {
      this.retained.keep(client.bus, this.publishing.head.text(), publish, () =>
        client.bus.guard(done),
      )
    } else done()
    return true
  }

  /**
   * Whether this publish has to be dealt with. It does not if the client repeats one that is known.
   */
  private needsPublishing(decoder: PacketDecoder): boolean {
    const { client } = this
    const { packetId, qos } = decoder
    if (qos === 1) {
      if (decoder.dup && this.awaited.has(packetId)) return false
    } else {
      const state = this.received.stateOf(packetId, decoder.retain)
      if (state === 'known') client.ack(PacketType.pubrec, packetId, 0)
      if (state === 'partial') return true
      if (state !== 'unknown') return false
    }
    if (this.awaited.count() + this.received.count >= client.settings.receiveMaximum) {
      fault(Reason.receiveMaximumExceeded, 'more unacknowledged publishes than are allowed')
    }
    return true
  }

  private findTopic(decoder: PacketDecoder): void {
    const { bytes, topicAt, topicSize } = decoder
    if (scan.topicAlias >= 0) {
      this.findAliased(decoder)
      return
    }
    if (!this.publishing.setTopic(bytes, topicAt, topicSize)) {
      fault(Reason.topicNameInvalid, 'a topic that is none')
    }
  }

  private findAliased(decoder: PacketDecoder): void {
    const { bytes, topicAt, topicSize } = decoder
    const alias = scan.topicAlias
    if (alias === 0 || alias > this.client.settings.topicAliasMaximum) {
      fault(Reason.topicAliasInvalid, `topic alias ${alias}`)
    }
    this.aliases ??= new Map()
    if (topicSize > 0) {
      if (!this.publishing.setTopic(bytes, topicAt, topicSize)) {
        fault(Reason.topicNameInvalid, 'a topic that is none')
      }
      this.aliases.set(alias, new Uint8Array(bytes.subarray(topicAt, topicAt + topicSize)))
      return
    }
    const known = this.aliases.get(alias)
    if (known === undefined) protocolError(`unknown topic alias ${alias}`)
    this.publishing.setTopic(known, 0, known.length)
  }

  /**
   * Topics that begin with `$SYS` belong to the broker: the publish is answered, but goes nowhere.
   */
  private refuseBrokerTopic(decoder: PacketDecoder): boolean {
    const { client } = this
    const { packetId, qos } = decoder
    if (qos === 1) client.ack(PacketType.puback, packetId, Reason.notAuthorized)
    else if (qos === 2) client.ack(PacketType.pubrec, packetId, Reason.notAuthorized)
    return true
  }

  /**
   * Retained messages are stored by the gateway itself, so no shard checks whether the client may
   * publish them. The gateway asks for that first. Undefined means that the answer is still to come.
   * A message that may not be retained is published all the same, so that the shard refuses it in its turn.
   */
  private mayRetain(): boolean | undefined {
    const { client } = this
    if (!client.settings.retained) return false
    if (this.retained.isBusy()) {
      client.bus.waits |= Wait.bus
      return undefined
    }
    const now = client.host.now()
    const { lastAnswer } = this
    this.lastAnswer = undefined
    if (now < this.retainsAllUntil) return true
    if (this.retainable === undefined || now >= this.retainableUntil) {
      this.retainable = new Set()
      this.retainableUntil = now + askAgainMs
    }
    const topic = this.publishing.head.text()
    if (this.retainable.has(mapKey(topic))) return true
    if (lastAnswer?.topic === topic) return lastAnswer.allowed
    const { retainable } = this
    const answered = client.bus.awaiting((allowed: boolean, every: boolean) => {
      if (every) this.retainsAllUntil = now + askAgainMs
      if (retainable.size >= retainableMax) retainable.clear()
      if (allowed && !every) retainable.add(mapKey(topic))
      if (allowed || !client.settings.disconnectOnUnauthorized) this.lastAnswer = { topic, allowed }
      else client.owner.disconnect(Reason.notAuthorized, `may not publish to '${topic}'`)
    })
    mayPublish(client, topic, answered)
    return undefined
  }

  private keepRetained(sequence: number): void {
    const { client } = this
    const isRefused = this.retained.refuses(publish)
    if (sequence >= 0) this.awaited.mark(sequence, isRefused ? Awaited.rejected : Awaited.storing)
    if (isRefused) return
    this.retained.keep(client.bus, this.publishing.head.text(), publish, (isOverLimit) => {
      if (sequence < 0) return
      // A client of MQTT 3 that got no answer would send the message for ever, and its subscribers would get each copy.
      if (isOverLimit && client.isV5) this.awaited.mark(sequence, Awaited.rejected)
      this.awaited.unmark(sequence, Awaited.storing)
      client.bus.guard(() => this.flush())
    })
  }

  private acknowledge(packetId: number, bits: number): void {
    const { client } = this
    let reason: number = Reason.success
    if ((bits & Awaited.rejected) !== 0) reason = Reason.quotaExceeded
    else if ((bits & Awaited.refused) !== 0) reason = Reason.notAuthorized
    else if ((bits & Awaited.unrouted) !== 0) reason = Reason.noMatchingSubscribers
    // Before MQTT 5 an acknowledgement cannot say that a message was rejected. Without an answer,
    // the client sends it again.
    const silent = (bits & Awaited.rejected) !== 0 && !client.isV5
    if ((bits & Awaited.qos2) === 0) {
      if (!silent) client.ack(PacketType.puback, packetId, reason)
      return
    }
    if (reason >= Reason.unspecified) this.received.forget(packetId, (bits & Awaited.refused) === 0)
    else this.received.confirm(packetId)
    if (!silent) client.ack(PacketType.pubrec, packetId, reason)
  }
}

function firstLevels(head: TopicHead): string {
  // Only topics that begin with `$` need a closer look, which spares all others a string.
  return head.topic[0] === 0x24 ? head.text() : ''
}

const noKey: Uint8Array = new Uint8Array(0)
/** The next connection of the client waits at most this long for the confirms of the last one. */
const lastConfirmsMs = 5000
const retainableMax = 1000
/** After this time, the permission for retained messages is checked again, in case a change was not announced. */
const askAgainMs = 1000
// One object serves all publishes of the thread, since they are dealt with one at a time.
const scan = new PropertyScan()
const publish: Publish = {
  qos: 0,
  retain: false,
  packetId: 0,
  idKey: noKey,
  scan,
  bytes: noKey,
  propsAt: 0,
  propsSize: 0,
  payloadBytes: noKey,
  payloadAt: 0,
  payloadSize: 0,
}
