// The format of the fuzzer's inputs. An input is a series of steps, and any bytes are a valid input:
//
//   step = separator | control byte | what a client sends, usually one frame
//
// The low three bits of the control byte choose the client, and the others are flags. Steps have no
// length field, so that the fuzzer can insert bytes and splice inputs without breaking later steps.

export const user = 'fuzz'
export const password = 'fuzz-password'

export const Client = { amqp091: 0, amqp10: 1, mqtt3: 2, mqtt5: 3, stomp: 4, stream: 5 } as const
/** In place of a client: time passes, 2 to the power of the next byte in milliseconds. */
export const clock = 6
/** In place of a client: the socket of the client that the next byte names is closed, or only half if a 1 follows. */
export const hangUp = 7
/** In place of the client that hangs up: the further bytes choose the command of an operator (see operator.ts). */
export const operator = 7
/** In place of the client that hangs up: two further bytes say which threads stand still until the next such step. */
export const stall = 6
/** A bit in those two bytes: the gateway works in steps, as it does beside a client that waits for each answer. */
export const interactiveBit = 0x8000
/** Another bit in them: the clients read nothing. */
export const fullSocketsBit = 0x4000

export const Flag = {
  /** The bytes are sent as they are. Otherwise the frame is repaired (see `Dialect`). */
  raw: 8,
  /** If the step opens the connection, the client is not logged in first. */
  noLogin: 16,
  /** The next step follows before the shard has had a turn. */
  pipelined: 32,
  /** The bytes arrive in pieces of seven. */
  split: 64,
  /** The bytes arrive in one chunk with those of the next step, if that is of the same client. */
  joined: 128,
} as const

export interface Step {
  readonly control: number
  readonly bytes: Buffer
}

/** What the fuzzer knows of a protocol. */
export interface Dialect {
  readonly service: string
  /** The frames that log a client in. */
  readonly login: readonly Buffer[]
  /** Corrects what the fuzzer cannot guess, such as the length field. May change `frame` in place. */
  repair(frame: Buffer, received: string): Buffer
  /** See variants.ts. */
  variants(frame: Buffer): Iterable<Buffer>
  /** Frames that consume from the queue `q`, the stream `s` or the topic `t`. */
  readonly consume: readonly Buffer[]
  /** Frames that publish there, with all the properties that the protocol has. */
  readonly publish: readonly Buffer[]
  /** Valid conversations, which together have every frame that a client may send. */
  readonly conversations: Readonly<Record<string, readonly Buffer[]>>
}

const separator = Buffer.from([0xf7, 0xf9])

export function encodeSteps(steps: readonly Step[]): Buffer {
  return Buffer.concat(
    steps.flatMap(({ control, bytes }) => [separator, Buffer.of(control), bytes]),
  )
}

export function* decodeSteps(input: Buffer): Generator<Step> {
  for (let at = 0; at < input.length;) {
    const found = input.indexOf(separator, at)
    const end = found < 0 ? input.length : found
    if (end > at) {
      yield { control: input.readUInt8(at), bytes: Buffer.from(input.subarray(at + 1, end)) }
    }
    at = end + separator.length
  }
}

/** A part of the broker that is fuzzed. Each gives the control byte a meaning of its own. */
export interface FuzzTarget {
  seeds(): Map<string, Buffer>
  /** The inputs of a sweep. */
  variants(): Iterable<Buffer>
  start(): Promise<FuzzRun>
}

export interface FuzzRun {
  /** Returns what the clients got. Throws for a finding, after which the run has to be closed. */
  play(input: Buffer): object | Promise<object>
  close(): void | Promise<void>
}
