// The requests about streams that a migration copies (state/stream-copies.ts): those of clients, which wait if the
// copy may be behind, and those by which the migration takes what waits to the old broker.

import { Buffer } from 'node:buffer'
import { StoredFormWriter } from '../../../shared/amqp10/stored-form.ts'
import type { ControlOp } from '../../../shared/bus/control.ts'
import type { StreamCopyOp } from '../../../shared/bus/stream-op.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import type { Held, HeldBatch } from '../../../shared/stream/copy.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import { checkAccess } from '../../../shared/topology/permissions.ts'
import { EntrySource } from '../../model/message/entry-source.ts'
import { offsetSpecOf } from '../../model/stream/offset-argument.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import { closed } from '../../model/topology/refusals.ts'
import { senderOf } from '../dispatch/fan-out-scheduler.ts'
import type { GatewayEnd, ShardConnection } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { Question, Write } from '../state/stream-copies.ts'

type Handle = (end: GatewayEnd, request: number, op: ControlOp) => void
type Asked = Omit<Question, 'answer'> & {
  readonly stream: string
  readonly from?: OffsetSpec | undefined
}

/** A leader of a cluster that hands over waits for all answers. */
const takeMsMax = 500
const takenBytesMax: number = 1024 * 1024
/** Each counts with this much more than its messages. */
const heldBytes = 256

export class StreamCopyRequests {
  private readonly state: ShardState
  private readonly handle: Handle
  /** The questions that wait, by their ids. */
  private readonly asked: Map<ShardConnection, Map<number, readonly [StreamQueue, ControlOp]>> =
    new Map()
  private form: StoredFormWriter | undefined

  constructor(state: ShardState, handle: Handle) {
    this.state = state
    this.handle = handle
  }

  /** False if the request is to be handled now. */
  holds(end: GatewayEnd, request: number, op: ControlOp): boolean {
    const { streamCopies, topology } = this.state
    const connection = streamCopies.isActive() ? senderOf(end, op) : undefined
    if (connection === undefined) return false
    this.answerBeforeEnd(connection, op)
    const asked = questionIn(op)
    const stream = asked && this.streamOf(connection, asked.stream)
    if (asked === undefined || stream === undefined || !streamCopies.holds(stream)) return false
    if (beginsInCopy(stream, asked.from)) return false
    const may = (access: 'read' | 'write'): boolean =>
      checkAccess(
        topology.users,
        connection,
        connection.vhost.name,
        'queue',
        stream.name,
        access,
      ) === undefined
    if (!may('read') && !may('write')) return false
    const ids = this.asked.getOrInsertComputed(connection, () => new Map())
    const answer: Question['answer'] = (sequence) => {
      ids.delete(id)
      if (ids.size === 0) this.asked.delete(connection)
      if (sequence !== undefined) this.state.reply<'publisherSequence'>(end, request, { sequence })
      else if (senderOf(end, op) === connection) this.handle(end, request, op)
    }
    const id = streamCopies.add(stream, { question: { ...asked, answer } })
    ids.set(id, [stream, op])
    return true
  }

  run(end: GatewayEnd, request: number, op: StreamCopyOp): void {
    const { state } = this
    const connection = end.connections[op.connection]
    const stream = connection && this.streamOf(connection, op.stream)
    if (connection === undefined || stream === undefined)
      return state.refuse(end, request, closed('connection'))
    if (op.op === 'streamTakeHeld') {
      this.take(stream, connection, (held) => state.reply<'streamTakeHeld'>(end, request, { held }))
    } else if (op.op === 'streamRelayed') {
      for (const result of op.results) state.streamCopies.settle(stream, result)
    } else {
      for (const [name, offset] of op.offsets)
        if (!op.ifMissing || stream.storedOffset(name) === undefined)
          stream.storeClientOffset(name, offset)
      for (const [reference, sequence] of op.sequences) {
        const last = stream.sequences.get(reference)
        if (last === undefined || (!op.ifMissing && last !== sequence))
          stream.storeSequence(reference, sequence)
      }
      state.commitWaits.add(() => state.reply<'streamStoreTracking'>(end, request, {}))
    }
  }

  /** Once a channel or connection is closed, the numbers in its requests may be those of another client. */
  private answerBeforeEnd(connection: ShardConnection, ending: ControlOp): void {
    if (ending.op !== 'closeConnection' && ending.op !== 'closeChannel' && ending.op !== 'cancel')
      return
    for (const [id, [stream, op]] of this.asked.get(connection) ?? []) {
      if (ending.op === 'closeConnection' || ('channel' in op && op.channel === ending.channel))
        this.state.streamCopies.settle(stream, { id })
    }
  }

  private take(stream: StreamQueue, taker: object, reply: (held: Held[]) => void): void {
    const { clock, streamCopies, timers } = this.state
    streamCopies.onWaiting.get(stream)?.()
    const held = this.untaken(stream, taker)
    if (held.length > 0) return reply(held)
    const answer = (): number => {
      streamCopies.onWaiting.delete(stream)
      reply(this.untaken(stream, taker))
      return 1
    }
    const timer = timers.add(clock.now + takeMsMax, { onTimer: answer }, 0)
    streamCopies.onWaiting.set(stream, () => {
      timers.cancel(timer)
      answer()
    })
  }

  private untaken(stream: StreamQueue, taker: object): Held[] {
    const { messages, streamCopies } = this.state
    const held: Held[] = []
    let bytes = 0
    for (const [id, waiting] of streamCopies.isCopy(stream)
      ? streamCopies.waitingFor(stream)
      : []) {
      if (bytes > takenBytesMax) break
      if (waiting.takenBy === taker) continue
      waiting.takenBy = taker
      bytes += heldBytes + ('row' in waiting ? messages.entrySize(waiting.row) : 0)
      if ('row' in waiting) held.push(this.batchOf(id, waiting.write, waiting.row))
      else held.push({ id, kind: waiting.question.kind, name: waiting.question.name })
    }
    return held
  }

  private batchOf(id: number, { reference }: Write, row: number): HeldBatch {
    const { arena, messages, streamCopies } = this.state
    const words = streamCopies.entryOf(row)
    const [slab = 0, at = 0, keySize = 0, extraSize = 0, propsSize = 0, bodySize = 0] = words
    const headSize = keySize + extraSize + propsSize
    const source = new EntrySource(arena)
    source.start(words, 0, headSize + bodySize)
    source.skip(headSize)
    if (reference !== undefined) {
      const body = Buffer.allocUnsafe(bodySize)
      source.copyTo(viewOf(body), 0, bodySize)
      return {
        kind: 'batch',
        id,
        reference,
        head: arena.slab(slab).subarray(at, at + headSize),
        body,
      }
    }
    this.form ??= new StoredFormWriter()
    const { form } = this
    const contiguous = words[6] === 0 ? bodySize : -1
    form.prepare(
      arena.slab(slab),
      at,
      keySize,
      extraSize,
      propsSize,
      contiguous,
      messages.flags[row] as number,
    )
    const body = Buffer.allocUnsafe(4 + form.size(bodySize))
    form.write(body, body.writeUInt32BE(body.length - 4), source, bodySize)
    // The stream protocol has 15 bits for the size of a filter value.
    const filter = form.filter.subarray(0, 0x7fff)
    const head = Buffer.concat([Buffer.alloc(6), filter])
    head.writeUInt16BE(filter.length, 4)
    return { kind: 'batch', id, reference: '', head, body }
  }

  private streamOf({ vhost }: ShardConnection, name: string): StreamQueue | undefined {
    const record = vhost.queues.get(name)
    const queue = record?.type === 'stream' ? this.state.queues.get(record.id) : undefined
    return queue instanceof StreamQueue ? queue : undefined
  }
}

export function isStreamCopyOp(op: ControlOp): op is StreamCopyOp {
  return op.op === 'streamTakeHeld' || op.op === 'streamRelayed' || op.op === 'streamStoreTracking'
}

function questionIn(op: ControlOp): Asked | undefined {
  if (op.op === 'publisherSequence')
    return { kind: 'sequence', stream: op.stream, name: op.reference }
  if (op.op === 'streamQueryOffset') return { kind: 'place', stream: op.stream, name: op.name }
  if (op.op === 'streamSubscribe' && op.resumed === undefined)
    return { kind: 'place', stream: op.stream, name: undefined, from: op.from }
  if (op.op !== 'consume' || op.resumed !== undefined) return undefined
  const name = textOf(fieldOf(op.arguments, 'x-stream-consumer-name'))
  const from = name === undefined ? offsetSpecOf(op.arguments, 0) : undefined
  return {
    kind: 'place',
    stream: op.queue,
    name,
    from: typeof from === 'string' ? undefined : from,
  }
}

/** Any other start depends on where the stream ends. */
function beginsInCopy({ end }: StreamQueue, from: OffsetSpec | undefined): boolean {
  return from?.kind === 'first' || (from?.kind === 'offset' && from.value <= end.next)
}
