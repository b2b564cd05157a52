// What Jazzer.js calls. A failure does not end the run: its input is saved in the folder `findings`,
// once for each place in the code, and the run goes on with a new node.

import { createHash } from 'node:crypto'
import { existsSync, writeFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import type { FuzzRun } from './input.ts'
import { http } from './targets/http.ts'
import { listeners } from './targets/listeners.ts'
import { operators } from './targets/operators.ts'
import { protocols } from './targets/protocols.ts'

const targets = { protocols, operators, http, listeners }
const target = targets[process.env['WARREN_FUZZ_TARGET'] as keyof typeof targets]
let player: FuzzRun | undefined
/** Jazzer.js does not tell when it is done, and the sockets of a target would keep the process alive for ever. */
const lastInputMs = 30_000
let exitTimer: NodeJS.Timeout | undefined

export async function fuzz(input: Buffer): Promise<void> {
  clearTimeout(exitTimer)
  player ??= await target.start()
  try {
    await player.play(input)
  } catch (error) {
    save(input, error instanceof Error ? String(error.stack) : String(error))
    await player.close()
    player = undefined
  }
  await setImmediate()
  exitTimer = setTimeout(() => process.exit(), lastInputMs).unref()
}

/** Plays all variants of the seeds. This needs no Jazzer.js. */
export async function sweep(): Promise<void> {
  let count = 0
  for (const input of target.variants()) {
    await fuzz(input)
    if (++count % 2000 === 0) console.log(`${count} inputs so far`)
  }
  console.log(`${count} inputs in all`)
  await player?.close()
}

export function writeSeeds(folder: string): void {
  for (const [name, input] of target.seeds()) writeFileSync(`${folder}/seed-${name}`, input)
}

/** Plays one input on a new node, and lets its exception through. */
export async function replay(input: Buffer): Promise<object> {
  const fresh = await target.start()
  try {
    return await fresh.play(input)
  } finally {
    await fresh.close()
  }
}

function save(input: Buffer, stack: string): void {
  const place = stack.replaceAll(/\d+/g, '').split('\n', 5).join()
  const path = `findings/${createHash('sha1').update(place).digest('hex').slice(0, 8)}`
  if (existsSync(path)) return
  writeFileSync(path, input)
  writeFileSync(`${path}.txt`, `${stack}\n`)
}
