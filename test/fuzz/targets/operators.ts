// Valid conversations of several clients in random orders, with the commands of an operator between their frames.
// The node has three shards, and its threads stand still at random.

import { Random } from '../../sim/random.ts'
import type { FuzzNode } from '../fuzz-node.ts'
import type { Dialect, FuzzTarget, Step } from '../input.ts'
import {
  Client,
  clock,
  encodeSteps,
  Flag,
  fullSocketsBit,
  hangUp,
  interactiveBit,
  operator,
} from '../input.ts'
import { listClients } from '../operator.ts'
import { Player } from '../player.ts'
import { workload } from '../seeds/workload.ts'
import { declare, dialects, stallStep, steps } from '../seeds.ts'

const seedCount = 200
const sweepCount = 30_000

/** Shows whether an input has left something behind that is in the way of later clients. */
const probe = encodeSteps([
  ...declare,
  ...dialects.flatMap(({ consume }, client) => steps(client, consume)),
  ...steps(Client.amqp091, (dialects[Client.amqp091] as Dialect).publish),
])

export const operators: FuzzTarget = {
  seeds: () =>
    new Map(Array.from({ length: seedCount }, (_, seed) => [String(seed), mixture(seed)])),
  async start() {
    const player = await Player.create(3)
    return {
      play(input) {
        const outcome = player.play(input, checkConfirms)
        const missed = player.play(probe).received.findIndex((text) => !text.includes('payload'))
        if (missed >= 0)
          throw new Error(`a later client of ${dialects[missed]?.service} gets no message`)
        return outcome
      },
      close: () => player.close(),
    }
  },
  *variants() {
    for (let seed = 0; seed < sweepCount; seed++) yield mixture(seed)
  },
}

/** Each publish has to be answered once all threads run again. A limit of its rate may hold it up for a while. */
function checkConfirms(node: FuzzNode): void {
  node.stall(0)
  node.settle()
  for (
    let seconds = 0;
    listClients(node).some((each) => 'unconfirmed' in each && each.unconfirmed > 0);
    seconds++
  ) {
    if (seconds === 10) throw new Error('a publish is never confirmed')
    node.pass(1000)
  }
}

function mixture(seed: number): Buffer {
  const random = new Random(seed + 1)
  const clients = new Set([
    Client.amqp091,
    random.below(dialects.length),
    random.below(dialects.length),
  ])
  let scripts = [...clients].map((client) => script(client, random))
  const pipelinedShare = 0.3 * random.below(3)
  // With all commands in each input, most clients would soon lose their queue or their connection.
  // The first 16 are about queues, and the next 16 about policies.
  const commands = [16, 16, 32, 32, 240].map((limit) => random.below(limit))
  const mixed = [...declare]
  while (scripts.length > 0) {
    const { control, bytes } = random.chance(0.35)
      ? interruption(random, commands)
      : ((random.pick(scripts) as Step[]).shift() as Step)
    mixed.push({ control: control | (random.chance(pipelinedShare) ? Flag.pipelined : 0), bytes })
    scripts = scripts.filter(({ length }) => length > 0)
  }
  return encodeSteps(mixed)
}

function script(client: number, random: Random): Step[] {
  if (client === Client.amqp091 && random.chance(0.7))
    return steps(client | Flag.raw, workload(random))
  return [...visit(client, random), ...steps(hangUp, [Buffer.of(client)]), ...visit(client, random)]
}

function visit(client: number, random: Random): Step[] {
  const { consume, conversations, publish } = dialects[client] as Dialect
  const frames = random.chance(0.3)
    ? [...consume, ...publish]
    : random.pick([publish, ...Object.values(conversations)])
  return steps(client, frames ?? [])
}

function interruption(random: Random, commands: readonly number[]): Step {
  if (random.chance(0.3)) {
    const threads = random.chance(0.5) ? 0 : 1 << random.below(11)
    const interactive = random.chance(0.5) ? interactiveBit : 0
    return stallStep(threads | interactive | (random.chance(0.3) ? fullSocketsBit : 0))
  }
  if (random.chance(0.02))
    return { control: hangUp, bytes: Buffer.of(random.below(dialects.length), random.below(2)) }
  if (random.chance(0.25)) return { control: clock, bytes: Buffer.of(random.below(14)) }
  return {
    control: hangUp,
    bytes: Buffer.of(operator, random.pick(commands) ?? 0, random.below(240), random.below(240)),
  }
}
