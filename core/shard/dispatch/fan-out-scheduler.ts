// Keeps publishers whose messages go to many queues from holding up everybody else.
//
// All clients of a gateway share one ring, and a thousand messages to 10,000 queues each are seconds of
// work. So a turn has a budget for such messages. Those that exceed it are taken out of the ring into a
// backlog of their connection, and so is all that the connection publishes or asks for after them, which
// keeps its order. Backlogs take turns. The gateway stops reading from a connection whose backlog is long.
// Large transactions, mass requeues and routes that are costly to find use the same backlogs and the same budget.
// Questions with large answers wait there too, while consumers need the ring.

import type { ControlOp } from '../../../shared/bus/control.ts'
import type { GatewayEnd, ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { queuesPerStep } from './fan-out-steps.ts'
import type { Pace } from './split-publish.ts'

/** A message to so many queues or more counts against the budget. */
export const wideRouteMin = 32
/** So many steps of a search for a route cost as much as one copy. */
export const stepsPerCopy = 8
/** To copy so many bytes of a message costs as much as a step of routing. */
export const bodyBytesPerStep = 64
/** To read so many bytes of headers costs as much as one such step. */
export const headerBytesPerStep = 4
/** The budget of a turn, in messages times queues: about a millisecond of work. */
export const copiesPerTurn: number = 8 * 1024
/** Dead letters and deduplicated messages each have the same budget for their routes. */
export const stepsPerTurn: number = copiesPerTurn * stepsPerCopy
/** Larger turns put more messages into each write to a socket. They are for times without other clients. */
const copiesPerQuietTurn: number = 96 * 1024
const quietAfterMs = 100
/** No more of a turn counts towards that time, since sockets may not have been read between slow turns. */
const quietMsPerTurnMax = 10
/** A connection is not read while its backlog is longer than this. */
export const backlogMax = 256
/** Other clients count as active for so many milliseconds after their last publish or request. */
const activeMs = 2
/** Backlogs wait for other clients so many times as long as they have worked, up to a limit. */
const restFactor = 1.5
const restMsMax = 50
/** While consumers wait for room in the ring, so many bytes of answers may pass them. */
export const passingAnswerBytesMax: number = 128 * 1024

export class FanOutScheduler {
  private readonly state: ShardState
  /** The connections that have a backlog; the first is next. */
  private readonly connections: Set<ShardConnection> = new Set()
  private readonly paused: Set<ShardConnection> = new Set()
  /** Connections whose backlog waits for an authorization backend. They take no turns. */
  private readonly suspended: Set<ShardConnection> = new Set()
  private budget: number = copiesPerTurn
  /** When the last turn began. */
  private turnAt = 0
  /** After a turn that has used up its budget, other clients get their time, if they are active. */
  private restUntil = 0
  private othersSeenAt = 0
  /** How many records of this turn tell of no other client: fan-outs, settlements and the like. */
  private discounted = 0

  constructor(state: ShardState) {
    this.state = state
  }

  get isEmpty(): boolean {
    return this.connections.size === 0
  }

  /** Whether other clients have published or asked for something lately. */
  private get hasOtherClients(): boolean {
    return this.turnAt - this.othersSeenAt <= quietAfterMs
  }

  /** `wasBusy` says that the shard has not rested since its last turn. */
  beginTurn(wasBusy: boolean): void {
    const { now } = this.state.clock
    const tookMs = now - this.turnAt
    const wereActive = this.turnAt - this.othersSeenAt < activeMs
    if (wasBusy && tookMs > quietMsPerTurnMax) this.othersSeenAt += tookMs - quietMsPerTurnMax
    if (this.budget <= 0) {
      this.restUntil = now + Math.min(restMsMax, tookMs * restFactor)
      // Clients that were active had no chance to show it during that turn.
      if (wereActive) this.othersSeenAt = now
    }
    this.turnAt = now
    this.budget = this.hasOtherClients ? copiesPerTurn : copiesPerQuietTurn
    this.discounted = 0
  }

  /** Whether a message to many queues may be dispatched as it comes out of the ring. */
  admits(): boolean {
    return this.budget > 0 && this.isEmpty
  }

  /** A message has gone to so many queues. */
  charge(copies: number): void {
    this.budget -= copies
    this.discount()
  }

  /** To find a route has cost as much as so many copies. If the budget is used up, further messages wait. */
  chargeSearch(connection: ShardConnection, copies: number): void {
    this.budget -= copies
    if (this.admits() || connection.backlog !== undefined) this.discount()
    else this.defer(connection, () => true)
  }

  /**
   * Whether a message of this connection should be dispatched in steps (see fan-out-steps.ts). Steps cost
   * throughput, so a connection that is behind gets whole messages.
   */
  wantsSteps({ backlog = [] }: ShardConnection): boolean {
    return this.hasOtherClients && backlog.length <= 1
  }

  /** A step with deliveries fills a turn, since they cost ten times as much as messages that are queued. */
  readonly pace: Pace = (step) => {
    const before = this.wordsForGateways()
    step()
    this.budget -= this.wordsForGateways() > before ? copiesPerTurn : queuesPerStep
    return this.budget > 0
  }

  private wordsForGateways(): number {
    return this.state.ends.reduce((sum, { lane }) => sum + lane.ring.total, 0)
  }

  /** A record was read that does not show another client at work. */
  discount(): void {
    this.discounted++
  }

  /** Adds to the backlog of a connection. `work` returns false if it has to be tried again. */
  defer(connection: ShardConnection, work: () => boolean): void {
    this.discount()
    const isSuspended = this.suspended.has(connection)
    if (!isSuspended) this.connections.add(connection)
    connection.backlog ??= []
    if (
      connection.backlog.push(work) > (isSuspended ? 1 : backlogMax) &&
      !this.paused.has(connection)
    ) {
      this.paused.add(connection)
      this.tell(connection, true)
    }
  }

  suspend(connection: ShardConnection): void {
    this.suspended.add(connection)
    this.connections.delete(connection)
  }

  resume(connection: ShardConnection): void {
    if (this.suspended.delete(connection)) this.connections.add(connection)
  }

  /** Calls `run` now, or after the backlog of the connection that has sent the request. */
  inOrder(end: GatewayEnd, request: number, op: ControlOp, run: () => void): void {
    if (op.op === 'subscriptionWritten') this.discount()
    const connection = mayOvertake(request, op) ? undefined : senderOf(end, op)
    if (connection === undefined || !mustWait(connection, op)) return run()
    this.attemptInOrder(connection, op, () => {
      run()
      return true
    })
  }

  /** As `inOrder`, for a request whose `attempt` returns false if it has to be tried again. */
  attemptInOrder(connection: ShardConnection, op: ControlOp, attempt: () => boolean): void {
    const { end } = connection
    if (mustWait(connection, op) || !attempt())
      this.defer(connection, () => end.lost || (this.admitsRequest(end, op) && attempt()))
  }

  private admitsRequest(end: GatewayEnd, op: ControlOp): boolean {
    if (yieldsToConsumers(end, op)) return false
    if (!isCostly(op)) return true
    // Such an answer can be larger than the ring, so only one is on its way at a time.
    if (!end.lane.writeWaiting()) return false
    this.budget = 0
    return true
  }

  /** Works on the backlogs, after so many `records` were read in this turn. True if anything was done. */
  turn(records: number): boolean {
    if (records > this.discounted) this.othersSeenAt = this.turnAt
    if (this.isEmpty || this.deadline() !== Number.POSITIVE_INFINITY) return false
    const before = this.budget
    for (const connection of [...this.connections]) {
      if (this.budget > 0) this.serve(connection)
    }
    return this.budget < before
  }

  /** When backlogs go on that wait for other clients; `Infinity`: none does. */
  deadline(): number {
    const until = Math.min(this.restUntil, this.othersSeenAt + activeMs)
    return !this.isEmpty && until > this.turnAt ? until : Number.POSITIVE_INFINITY
  }

  private serve(connection: ShardConnection): void {
    const { backlog = [] } = connection
    const before = this.budget
    let done = 0
    for (; this.budget > 0 && backlog[done]?.() === true; done++) this.budget--
    if (this.budget === before) return
    backlog.splice(0, done)
    if (this.suspended.has(connection)) return
    this.connections.delete(connection)
    if (backlog.length > 0) this.connections.add(connection)
    else connection.backlog = undefined
    if (backlog.length <= backlogMax / 2 && this.paused.delete(connection))
      this.tell(connection, false)
  }

  private tell(connection: ShardConnection, isPaused: boolean): void {
    const { end, id } = connection
    // The number of a closed connection may be that of another one by now.
    if (end.connections[id] !== connection) return
    this.state.event(end, { event: 'connectionPaused', connection: id, isPaused })
  }
}

/**
 * Settlements and credit never wait in a backlog, so neither does what they may refer to. Nor does what
 * has no answer, which the gateway takes for done.
 */
function mayOvertake(request: number, { op }: ControlOp): boolean {
  return request === 0 || op === 'openChannel' || op === 'consume'
}

function mustWait({ backlog, end }: ShardConnection, op: ControlOp): boolean {
  return backlog !== undefined || isCostly(op) || yieldsToConsumers(end, op)
}

/** These change nothing, so a delay does no harm, and their answers can be much larger than they are. */
const questions: ReadonlySet<ControlOp['op']> = new Set([
  'describeQueue',
  'describeStreams',
  'listBindings',
  'streamTracking',
  'superStream',
])

/** Answers go into the ring before deliveries, so clients that never stop asking could starve all consumers. */
function yieldsToConsumers(end: GatewayEnd, { op }: ControlOp): boolean {
  return end.stalled.length > 0 && end.answerBytes > passingAnswerBytesMax && questions.has(op)
}

/** These go over any number of bindings, so each takes the rest of a turn's budget. */
function isCostly(op: ControlOp): boolean {
  return op.op === 'listBindings' || op.op === 'superStream'
}

export function senderOf(end: GatewayEnd, op: ControlOp): ShardConnection | undefined {
  if ('connection' in op) return end.connections[op.connection]
  return 'channel' in op ? end.channels[op.channel]?.connection : undefined
}
