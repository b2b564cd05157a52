// What Jazzer.js calls. A failure does not end the run: its input is saved in the folder `findings`,
// once for each place in the code, and the run goes on with a new node.

import { createHash } from 'node:crypto'
import { existsSync, writeFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { Player } from './player.ts'
import { seeds, variedSeeds } from './seeds.ts'

let player: Player | undefined

export async function fuzz(input: Buffer): Promise<void> {
  player ??= await Player.create()
  try {
    player.play(input)
  } catch (error) {
    save(input, error instanceof Error ? String(error.stack) : String(error))
    player.close()
    player = undefined
  }
  await setImmediate()
}

/** Plays all variants of the seeds. This needs no Jazzer.js. */
export async function sweep(): Promise<void> {
  for (const kind of ['fields', 'bytes'] as const) {
    let count = 0
    for (const input of variedSeeds(kind)) {
      await fuzz(input)
      if (++count % 5000 === 0) console.log(`${kind}: ${count} inputs so far`)
    }
    console.log(`${kind}: ${count} inputs in all`)
  }
}

export function writeSeeds(folder: string): void {
  for (const [name, input] of seeds()) writeFileSync(`${folder}/seed-${name}`, input)
}

/** Plays one input on a new node, and lets its exception through. */
export async function replay(input: Buffer): Promise<object> {
  const fresh = await Player.create()
  try {
    return fresh.play(input)
  } finally {
    fresh.close()
  }
}

function save(input: Buffer, stack: string): void {
  const place = stack.replaceAll(/\d+/g, '').split('\n', 5).join()
  const path = `findings/${createHash('sha1').update(place).digest('hex').slice(0, 8)}`
  if (existsSync(path)) return
  writeFileSync(path, input)
  writeFileSync(`${path}.txt`, `${stack}\n`)
}
