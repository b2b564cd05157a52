// Keeps the fuzzer working, and what it has found mended. It runs by `run.sh`.

import { readdirSync, readFileSync } from 'node:fs'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { Client, password } from './input.ts'
import { Player } from './player.ts'
import { seeds } from './seeds.ts'
import { operators } from './targets/operators.ts'

const player = await Player.create()
afterAll(() => player.close())

test('the seeds are valid conversations, so the fuzzer gets past the login and to consumers', () => {
  for (const [name, input] of seeds()) {
    const { complaints, received } = player.play(input)
    if (!/login|refused|pipelined|unread/.test(name)) expect(complaints, name).toEqual([])
    expect(complaints.join(), name).not.toContain(password)
    const consumer = name.split('-to-')[1] as keyof typeof Client | undefined
    // Clients of MQTT cannot read a stream.
    if (consumer === undefined || name.startsWith('stream-to-mqtt')) continue
    expect(received[Client[consumer]], name).toContain('payload')
  }
})

test('three shards survive random clients beside an operator', async () => {
  const run = await operators.start()
  onTestFinished(() => run.close())
  for (const [seed, input] of [...operators.seeds()].slice(0, 10))
    expect(() => run.play(input), seed).not.toThrow()
})

const regressions = new URL('regressions/', import.meta.url)

test.each(readdirSync(regressions))('the node survives %s', (name) => {
  expect(() => player.play(readFileSync(new URL(name, regressions)))).not.toThrow()
})
