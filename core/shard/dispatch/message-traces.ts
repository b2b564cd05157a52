// Follows messages on their way through this shard, while an operator wants that: what has happened to
// each, and when. Every shard keeps what it has seen itself, and a command collects the parts.

import type {
  TracedMessage,
  TraceFilter,
  TraceStatus,
  TraceStep,
} from '../../../shared/bus/trace-commands.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { traceExchange } from '../../model/message/trace-entry.ts'
import { TracedEntry } from '../../model/message/traced-entry.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import type { ShardState } from '../state/shard-state.ts'

/** The most steps that are kept of one message. */
const stepsMax = 100

interface OpenMessage extends TracedMessage {
  readonly steps: TraceStep[]
}

interface Trace {
  readonly id: number
  readonly vhost: VhostRecord
  readonly name: string
  readonly filter: TraceFilter
  readonly startedAt: number
  readonly endsAt: number
  readonly messagesMax: number
  readonly messages: Map<string, OpenMessage>
  /** The handle of the timer that ends it; -1: it has ended. */
  timer: number
}

export class MessageTraces implements TimerOwner {
  private readonly state: ShardState
  /** Called when the first trace of a vhost has begun, or the last one has ended. */
  private readonly onWatched: (vhost: VhostRecord) => void
  private readonly traces: Map<number, Trace>
  private lastId: number

  constructor(state: ShardState, onWatched: (vhost: VhostRecord) => void) {
    this.state = state
    this.onWatched = onWatched
    this.traces = new Map()
    this.lastId = 0
  }

  /** Begins a trace in place of the one with that name, and forgets those of deleted vhosts. */
  start(
    vhost: VhostRecord,
    name: string,
    filter: TraceFilter,
    seconds: number,
    messagesMax: number,
  ): TraceStatus {
    const { clock, timers, topology } = this.state
    for (const trace of [...this.traces.values()]) {
      if (!topology.vhostsById.has(trace.vhost.id)) this.remove(trace)
    }
    this.delete(vhost, name)
    const id = ++this.lastId
    const trace: Trace = {
      id,
      vhost,
      name,
      filter,
      startedAt: clock.wall,
      endsAt: clock.wall + seconds * 1000,
      messagesMax,
      messages: new Map(),
      timer: timers.add(clock.now + seconds * 1000, this, id),
    }
    this.traces.set(id, trace)
    this.onWatched(vhost)
    return statusOf(trace)
  }

  /** Implements TimerOwner: the time of a trace is over. What it has seen can still be read. */
  onTimer(id: number): number {
    const trace = this.traces.get(id)
    if (trace === undefined) return 0
    trace.timer = -1
    this.onWatched(trace.vhost)
    return 1
  }

  /** Whether any message of the vhost may have to be followed. */
  watches(vhost: VhostRecord): boolean {
    if (this.traces.size === 0) return false
    for (const trace of this.traces.values()) {
      if (trace.vhost === vhost && trace.timer >= 0) return true
    }
    return false
  }

  list(vhost: VhostRecord): TraceStatus[] {
    return [...this.traces.values()].filter((trace) => trace.vhost === vhost).map(statusOf)
  }

  read(
    vhost: VhostRecord,
    name: string,
  ): (TraceStatus & { readonly items: readonly TracedMessage[] }) | undefined {
    const trace = this.find(vhost, name)
    return trace && { ...statusOf(trace), items: [...trace.messages.values()] }
  }

  /** Returns whether there was one. */
  delete(vhost: VhostRecord, name: string): boolean {
    const trace = this.find(vhost, name)
    if (trace === undefined) return false
    this.remove(trace)
    this.onWatched(vhost)
    return true
  }

  /** Notes what happens to the message with entry words at `words[e..]`. Returns what takes that back. */
  note(
    vhost: VhostRecord,
    happening: Omit<TraceStep, 'at'>,
    words: Int32Array,
    e: number,
  ): () => void {
    const step = { at: this.state.clock.wall, ...happening }
    const noted: Trace[] = []
    let entry: TracedEntry | undefined
    for (const trace of this.traces.values()) {
      const { filter } = trace
      if (trace.vhost !== vhost || trace.timer < 0) continue
      const isElsewhere = filter.queue !== undefined && !step.queues.includes(filter.queue)
      // A message that waits in an exchange is in no queue, but may be on its way to this one.
      if (isElsewhere && step.exchange === undefined) continue
      entry ??= new TracedEntry(this.state.arena, words, e)
      if (entry.exchange === traceExchange) break
      if (isElsewhere && !trace.messages.has(entry.key())) continue
      if (entry.passes(filter) && addStep(trace, entry, step)) noted.push(trace)
    }
    return () => {
      for (const trace of noted) removeLastStep(trace, entry as TracedEntry)
    }
  }

  private find(vhost: VhostRecord, name: string): Trace | undefined {
    for (const trace of this.traces.values()) {
      if (trace.vhost === vhost && trace.name === name) return trace
    }
    return undefined
  }

  private remove(trace: Trace): void {
    if (trace.timer >= 0) this.state.timers.cancel(trace.timer)
    this.traces.delete(trace.id)
  }
}

/** False if the trace has no room for it. */
function addStep({ messages, messagesMax }: Trace, entry: TracedEntry, step: TraceStep): boolean {
  const key = entry.key()
  let message = messages.get(key)
  if (message === undefined) {
    if (messages.size >= messagesMax) return false
    const { bodySize, exchange, messageId, routingKey } = entry
    message = { key, messageId, exchange, routingKey, bodySize, steps: [] }
    messages.set(key, message)
  }
  if (message.steps.length >= stepsMax) return false
  message.steps.push(step)
  return true
}

function removeLastStep({ messages }: Trace, entry: TracedEntry): void {
  const key = entry.key()
  const steps = messages.get(key)?.steps
  steps?.pop()
  if (steps?.length === 0) messages.delete(key)
}

function statusOf({ endsAt, filter, messagesMax, name, startedAt, vhost }: Trace): TraceStatus {
  return { vhost: vhost.name, name, filter, startedAt, endsAt, messages: messagesMax }
}
