// Holds the dry run against real publishes, in topologies made by chance.

import type { ConfirmChannel, ConsumeMessage } from 'amqplib'
import { expect, it, onTestFinished } from 'vitest'
import { Random } from '../../sim/random.ts'
import { addVhost, adminOf } from '../../support/api-accounts.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { firstSeed, isNightly } from '../../support/nightly.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { eventually } from '../../support/wait.ts'

const seeds = isNightly ? 100 : 6
const exchanges = ['amq.topic', 'e1', 'e2', 'e3', 'e4', 'e5']
const queues = ['a', 'b', 'q2', 'q3', 'q4', 'q5']
const keys = ['a', 'b', 'a.b', 'b.a.b', '']
const patterns = ['#', '*', 'a', 'a.#', '*.b', '#.b', '']
const values = [2, '2', 2.5, true, 'x,y']
const types: readonly (readonly [string, object])[] = [
  ['direct', {}],
  ['fanout', {}],
  ['topic', {}],
  ['headers', {}],
  ['headers', {}],
  ['x-consistent-hash', {}],
  ['x-consistent-hash', { 'hash-header': 'h' }],
  ['x-consistent-hash', { 'hash-property': 'message_id' }],
  ['x-modulus-hash', {}],
  ['x-random', {}],
  ['x-local-random', {}],
  ['x-federation-upstream', { 'x-max-hops': 1 }],
  ['x-message-deduplication', { 'x-cache-size': 10 }],
  ['x-delayed-message', { 'x-delayed-type': 'topic' }],
]
/** Stands for the subscriber among the names of queues. */
const mqtt = 'MQTT'

interface Step {
  readonly from?: number
  readonly type: string
  readonly name: string
  readonly result: string
  readonly depends_on?: string
  readonly dead_letter?: { readonly reason: string }
}

function pick<T>(random: Random, list: readonly T[]): T {
  return random.pick(list) as T
}

async function declare(channel: ConfirmChannel, random: Random): Promise<void> {
  const anyExchange = (): string => pick(random, [...exchanges, 'missing', ''])
  const typeOf = new Map([['amq.topic', 'topic']])
  for (const name of exchanges.slice(1)) {
    const [type, args] = pick(random, types)
    const alternate = random.chance(0.4) && { 'alternate-exchange': anyExchange() }
    await channel.assertExchange(name, type, { arguments: { ...args, ...alternate } })
    typeOf.set(name, type)
  }
  for (const name of queues) {
    // Consumers keep the queues empty, so whether one is full depends on nothing but the message.
    const limit = random.chance(0.35) && {
      ...pick(random, [{ 'x-max-length': 0 }, { 'x-max-length-bytes': 1000 }]),
      'x-overflow': pick(random, ['reject-publish', 'reject-publish-dlx']),
    }
    const deadLetters = random.chance(0.7) && {
      'x-dead-letter-exchange': anyExchange(),
      ...(random.chance(0.5) && { 'x-dead-letter-routing-key': pick(random, keys) }),
    }
    await channel.assertQueue(name, { durable: true, arguments: { ...limit, ...deadLetters } })
  }
  for (let i = 0; i < 20; i++) {
    const source = pick(random, exchanges)
    const type = typeOf.get(source)
    const special = { 'x-consistent-hash': ['1', '3'], 'x-local-random': [''], direct: keys }
    const key = pick(random, special[type as 'direct'] ?? patterns)
    const args =
      type === 'headers'
        ? {
            'x-match': pick(random, ['all', 'any']),
            h: pick(random, values),
            ...(random.chance(0.3) && { g: pick(random, values) }),
          }
        : {}
    if (random.chance(0.7) || type === 'x-local-random')
      await channel.bindQueue(pick(random, queues), source, key, args)
    else await channel.bindExchange(pick(random, exchanges), source, key, args)
  }
}

/** The steps that follow from the one at `index`, without a further rejection. */
function stepsFrom(steps: readonly Step[], index: number): Step[] {
  const found = new Set([index])
  for (const [at, { dead_letter: death, from = -1 }] of steps.entries())
    if (found.has(from) && death?.reason !== 'rejected') found.add(at)
  return [...found].map((at) => steps[at] as Step)
}

function takersIn(steps: readonly Step[]): string[] {
  return steps
    .filter(({ result }) => result === 'taken')
    .map(({ name, type }) => (type === 'queue' ? name : mqtt))
}

describeBrokers(
  'a dry run',
  (use) => {
    it.each(Array.from({ length: seeds }, (_, i) => firstSeed + i))(
      'says what a real publish does (seed %i)',
      async (seed) => {
        const random = new Random(seed)
        const vhost = await addVhost(use())
        const channel = await use().confirmChannel(await use().connect({ vhost }))
        await declare(channel, random)
        const arrivals: { id: string; place: string; message?: ConsumeMessage }[] = []
        const placesOf = (id: string): string[] =>
          arrivals
            .filter((each) => each.id === id)
            .map(({ place }) => place)
            .sort()
        for (const place of queues) {
          await channel.consume(place, (message) => {
            if (message !== null)
              arrivals.push({ id: message.content.toString().trim(), place, message })
          })
        }
        const subscribers = new MqttClients(use().broker)
        onTestFinished(() => subscribers.tidy())
        const { client } = await subscribers.connect({ username: `${vhost}:guest` })
        await client.subscribeAsync(pick(random, ['a/#', '+/b', 'b']), { qos: 0 })
        client.on('message', (_topic, body) =>
          arrivals.push({ id: body.toString().trim(), place: mqtt }),
        )
        const returned = new Set<string>()
        channel.on('return', ({ properties }) => returned.add(properties.messageId))

        const checks: (() => void)[] = []
        for (let i = 0; i < 25; i++) {
          const id = `m${i}`
          const [exchange, key] = [pick(random, [...exchanges, '']), pick(random, keys)]
          const headers = {
            h: pick(random, values),
            ...(random.chance(0.5) && { g: pick(random, values) }),
            ...(random.chance(0.25) && { CC: [pick(random, keys)] }),
            ...(random.chance(0.25) && { BCC: [pick(random, keys)] }),
            ...(random.chance(0.3) && { 'x-delay': 1 }),
          }
          const payload = id.padEnd(pick(random, [4, 2000]))
          const { body: route } = await adminOf(use()).post(
            `/exchanges/${vhost}/${exchange || 'amq.default'}/route`,
            {
              routing_key: key,
              properties: { headers, message_id: id },
              payload,
            },
          )
          const about = JSON.stringify({ id, exchange, key, headers, route })
          const isNacked = await new Promise((resolve) =>
            channel.publish(
              exchange,
              key,
              Buffer.from(payload),
              { headers, messageId: id, mandatory: true },
              (error) => resolve(Boolean(error)),
            ),
          )
          const steps: Step[] = route.steps
          const live = stepsFrom(steps, 0)
          if (live.some((step) => step.depends_on !== undefined)) {
            const possible = [
              ...route.queues,
              ...route.possible_queues,
              ...(route.mqtt_subscribers ? [mqtt] : []),
            ]
            await eventually(about, () =>
              route.queues.every((queue: string) => placesOf(id).includes(queue)),
            )
            checks.push(() => expect(possible, about).toEqual(expect.arrayContaining(placesOf(id))))
            continue
          }
          expect(route.outcome, about).toBe(
            isNacked ? 'nacked' : returned.has(id) ? 'unroutable' : 'routed',
          )
          const expected = takersIn(live)
          expect(new Set(route.queues), about).toEqual(
            new Set(expected.filter((name) => name !== mqtt)),
          )
          const arrive = (): Promise<unknown> =>
            eventually(about, () => placesOf(id).length >= expected.length)
          await arrive()
          // One copy is rejected, if it is the only one in its queue.
          const death = steps.findIndex(({ dead_letter: death, from = -1 }) => {
            const queue = steps[from] as Step
            return (
              death?.reason === 'rejected' &&
              live.includes(queue) &&
              expected.filter((name) => name === queue.name).length === 1
            )
          })
          if (
            death >= 0 &&
            stepsFrom(steps, death).every((step) => step.depends_on === undefined)
          ) {
            const { name } = steps[(steps[death] as Step).from as number] as Step
            channel.reject(
              arrivals.find((each) => each.id === id && each.place === name)
                ?.message as ConsumeMessage,
              false,
            )
            expected.push(...takersIn(stepsFrom(steps, death)))
            await arrive()
          }
          checks.push(() => expect(placesOf(id), about).toEqual(expected.sort()))
        }
        // Copies that should not be there have had the most time to show up by now.
        for (const check of checks) check()
      },
    )
  },
  { listen: ['http', 'mqtt'], warrenOnly: true, profiles: CORE_PROFILES.toReversed() },
)
