// Publishes the events and log lines of a shard's SystemOutbox. As in RabbitMQ, each is sent at most once, and nobody
// waits for it.

import { NodeWord } from '../../../shared/bus/link.ts'
import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { registryShard } from '../../../shared/placement.ts'
import { eventExchange } from '../../../shared/topology/system-exchanges.ts'
import { EntryCopier } from '../../model/message/entry-copier.ts'
import { newRoute } from '../../model/routing/router.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { SystemMessage, SystemOutbox } from '../state/system-outbox.ts'
import type { DeduplicatedMessages } from './deduplicated-messages.ts'
import { DecodedFacts } from './message-facts.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

/** About a millisecond's work. */
const messagesPerTurn = 50
/** The log is told of dropped events at most so often. */
const reportMs = 10_000

export class SystemPublisher {
  private readonly state: ShardState
  private readonly outbox: SystemOutbox
  private readonly dispatcher: SplittingDispatcher
  private readonly deduplicated: DeduplicatedMessages
  private readonly copier: EntryCopier
  private readonly writer = new Writer(1024)
  private readonly route = newRoute()
  private readonly facts = new DecodedFacts()
  private readonly words = new Int32Array(entryWords + extentsMax * extentWords)
  private reportedAt = Number.NEGATIVE_INFINITY

  constructor(
    state: ShardState,
    outbox: SystemOutbox,
    dispatcher: SplittingDispatcher,
    deduplicated: DeduplicatedMessages,
  ) {
    this.state = state
    this.outbox = outbox
    this.dispatcher = dispatcher
    this.deduplicated = deduplicated
    this.copier = new EntryCopier(state.arena, state.slabs)
  }

  /** Returns whether any message has left the outbox. */
  turn(): boolean {
    const { outbox, state } = this
    if (state.shard === registryShard)
      outbox.onAlarms(Atomics.load(state.nodeWords, NodeWord.alarms))
    if (outbox.droppedEvents > 0) this.reportDropped()
    let sent = 0
    for (const message of outbox.waiting) {
      if (sent === messagesPerTurn || !this.send(message)) break
      sent++
    }
    if (sent > 0) outbox.waiting.splice(0, sent)
    return sent > 0
  }

  /** Returns false if the message has to wait for room. */
  private send({ exchange, key, encode }: SystemMessage): boolean {
    const { copier, dispatcher, facts, route, state, words, writer } = this
    if (exchange.deleted) return true
    const { extra, props, body, flags } = encode()
    writer.at = 0
    writer.shortstr(exchange.name)
    writer.shortstr(key)
    const sizes = Int32Array.of(writer.at, extra.length, props.length, body.length)
    const keySize = writer.at
    for (const part of [extra, props, body]) writer.raw(part)
    const bytes = Buffer.from(writer.bytes.buffer, writer.bytes.byteOffset, writer.at)
    facts.look(bytes, keySize + extra.length, props.length)
    state.router.route(exchange.vhost, bytes, 0, keySize, 0, facts, route)
    const to = this.deduplicated.destinationsOf(route, { exchange })
    if (to.local.length === 0 && to.remote.length === 0) return true
    const hasMemory = Atomics.load(state.nodeWords, NodeWord.criticalMemory) === 0
    if (!hasMemory || !copier.copyFrom(bytes, 0, sizes, 0)) {
      if (exchange.name === eventExchange) this.outbox.droppedEvents++
      return true
    }
    const row = state.messages.add(copier.words, 0, flags)
    copier.close()
    state.messages.writeEntry(row, words, 0)
    const hasRoom = dispatcher.hasRoom(to, words, flags, 0)
    if (hasRoom) dispatcher.send(to, words, flags, row, undefined)
    state.messages.release(row)
    return hasRoom
  }

  private reportDropped(): void {
    const { outbox, state } = this
    if (state.clock.now < this.reportedAt + reportMs) return
    const text = `events for ${eventExchange} are dropped, since there is no room for them`
    state.report('warn', text, { events: outbox.droppedEvents })
    this.reportedAt = state.clock.now
    outbox.droppedEvents = 0
  }
}
