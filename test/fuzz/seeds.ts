// The inputs that the fuzzer starts from: each login, each conversation, and messages from each
// protocol to each other one.

import type { Dialect, Step } from './input.ts'
import {
  Client,
  clock,
  encodeSteps,
  Flag,
  fullSocketsBit,
  hangUp,
  interactiveBit,
  stall,
} from './input.ts'
import { amqp10 } from './seeds/amqp10.ts'
import { amqp091, declarations } from './seeds/amqp091.ts'
import { mqtt } from './seeds/mqtt.ts'
import { stomp } from './seeds/stomp.ts'
import { stream } from './seeds/stream.ts'
import { byteVariants } from './variants.ts'

/** By the numbers of `Client`. */
export const dialects: readonly Dialect[] = [amqp091, amqp10, mqtt(4), mqtt(5), stomp, stream]

export const declare: readonly Step[] = steps(Client.amqp091, declarations)
/** The same, but no client is connected afterwards. */
const prepared = [...declare, ...steps(hangUp, [Buffer.of(Client.amqp091)])]
const wait = steps(clock, [Buffer.of(11)])
const besideInteractive = stallStep(interactiveBit)

export function seeds(): Map<string, Buffer> {
  const all = new Map<string, Buffer>()
  for (const [name, client] of Object.entries(Client)) {
    const { login, conversations, publish } = dialects[client] as Dialect
    const leave = steps(hangUp, [Buffer.of(client)])
    const enter = steps(client | Flag.noLogin, login)
    all.set(`${name}-login`, encodeSteps([...enter, ...wait, ...leave, ...enter]))
    for (const [topic, frames] of Object.entries(conversations)) {
      const joined = steps(client | Flag.joined | Flag.noLogin, [...login, ...frames])
      all.set(`${name}-${topic}-with-login`, encodeSteps([...prepared, ...joined, ...wait]))
      const hurried = steps(client | Flag.pipelined | Flag.split, frames)
      all.set(`${name}-${topic}`, encodeSteps([...declare, ...steps(client, frames), ...wait]))
      all.set(`${name}-${topic}-pipelined`, encodeSteps([...declare, ...hurried, ...wait]))
      const sliced = [...declare, besideInteractive, ...hurried, ...wait]
      all.set(`${name}-${topic}-pipelined-in-steps`, encodeSteps(sliced))
    }
    for (const [other, consumer] of Object.entries(Client)) {
      const consume = steps(consumer, (dialects[consumer] as Dialect).consume)
      const input = encodeSteps([...declare, ...consume, ...steps(client, publish), ...wait])
      all.set(`${name}-to-${other}`, input)
      if (other !== name) continue
      const unread = [...consume, stallStep(fullSocketsBit), ...steps(client, publish), ...wait]
      const halfClose = steps(hangUp, [Buffer.of(client, 1)])
      all.set(`${name}-unread`, encodeSteps([...declare, ...unread, ...halfClose]))
    }
  }
  return all
}

/** Every variant of every frame, each within a conversation that is otherwise valid. */
export function* variedSeeds(kind: 'fields' | 'bytes'): Generator<Buffer> {
  const consumers = dialects.flatMap(({ consume }, client) => steps(client, consume))
  for (const [client, { login, consume, publish, conversations, variants }] of dialects.entries()) {
    const seen = new Set<string>()
    const vary = function* (
      before: readonly Step[],
      control: number,
      frames: readonly Buffer[],
      after: Step[],
    ) {
      for (const [index, frame] of frames.entries()) {
        if (seen.has(frame.toString('hex'))) continue
        seen.add(frame.toString('hex'))
        for (const variant of kind === 'fields' ? variants(frame) : byteVariants(frame)) {
          yield encodeSteps([
            ...before,
            ...steps(control, frames.with(index, variant)),
            ...after,
            ...wait,
          ])
        }
      }
    }
    yield* vary(prepared, client | Flag.noLogin, login, steps(client, [...consume, ...publish]))
    yield* vary(declare, client, consume, steps(client, publish))
    yield* vary([...declare, ...consumers], client, publish, [])
    for (const frames of Object.values(conversations)) yield* vary(declare, client, frames, [])
  }
}

export function stallStep(bits: number): Step {
  return { control: hangUp, bytes: Buffer.of(stall, bits & 255, bits >> 8) }
}

export function steps(control: number, frames: readonly Buffer[]): Step[] {
  return frames.map((bytes) => ({ control, bytes }))
}
