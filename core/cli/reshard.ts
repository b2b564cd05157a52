// What `warren reshard` prints, and `warren restore` when it changes the number of shards.

import { resolve } from 'node:path'
import { settings } from '../../shared/config/schema.ts'
import type { LoadedConfig } from '../node/config/load.ts'
import { isSet } from '../node/config/resolution.ts'
import { isNoSpace } from '../store/files/disk.ts'
import type { Resharded, ReshardOptions } from '../store/reshard/reshard.ts'
import { reshard } from '../store/reshard/reshard.ts'
import { usageExitCode } from './node-command-table.ts'

const progressMs = 2000

export async function runReshard(count: string, { config, lines }: LoadedConfig): Promise<void> {
  const shards = readShardCount(count)
  if (shards === undefined) return
  const dataDir = resolve(config.data_dir)
  try {
    const done = await reshard(dataDir, shards, printProgress())
    if (done === undefined) print(`${dataDir} has shards = ${shards}`)
    else printResharded(done)
    if (isSet(lines, 'shards') && config.shards !== shards)
      print(`the settings say shards = ${config.shards}: change or remove that before the start`)
  } catch (error) {
    const cause = `${isNoSpace(error) ? 'the disk is too full: ' : ''}${(error as Error).message}`
    process.stderr.write(`warren: cannot reshard: ${cause}\n`)
    process.exitCode = 1
  }
}

/** If it is no such number, this says so and returns undefined. */
export function readShardCount(text: string): number | undefined {
  const { min, max } = settings.shards
  const shards = /^\d+$/.test(text) ? Number(text) : 0
  if (shards >= min && shards <= max) return shards
  process.stderr.write(
    `warren: the number of shards must be from ${min} to ${max}, not '${text}'\n`,
  )
  process.exitCode = usageExitCode
  return undefined
}

export function printProgress(): ReshardOptions {
  let printedAt = performance.now()
  return {
    onProgress: (share) => {
      if (performance.now() < printedAt + progressMs) return
      printedAt = performance.now()
      print(`rewriting messages: ${Math.floor(share * 100)} %`)
    },
  }
}

export function printResharded(done: Resharded): void {
  print(`changed shards from ${done.shardsBefore} to ${done.shards}, for ${done.queues} queues`)
  for (const session of done.inexactSessions)
    print(`MQTT session '${session}': a message of QoS 2 that was under way may arrive twice`)
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}
