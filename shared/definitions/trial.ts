// Finds out, before anything changes, what the registry would refuse of an import (core/shard/registry/trials.ts).

import { pack } from '../bus/control.ts'
import { plainTextOf } from '../errors.ts'
import type { Gradual } from '../gradual.ts'
import { finish, mapGradually } from '../gradual.ts'
import type { Findings } from './faults.ts'
import type { ImportStep, SendCommand } from './import.ts'
import type { ReadDefinitions } from './reader.ts'

/** A file, and the steps that would import it. */
export interface TriedFile {
  readonly file: Pick<ReadDefinitions, 'faults' | 'warnings' | 'isExport'>
  readonly steps: Iterable<ImportStep>
}

/** Does long work, perhaps bit by bit. */
type Pace = <T>(work: Gradual<T>) => T | Promise<T>

/**
 * Tries files one after the other, so that each can rely on those before it. Returns all findings of each,
 * including those of reading it.
 */
export async function tryImport(
  files: readonly TriedFile[],
  send: SendCommand,
  pace: Pace = finish,
): Promise<readonly Findings[]> {
  const results = files.map(({ file: { faults, warnings, isExport } }) => {
    return { faults: new Set(faults), warnings: [...warnings], isExport }
  })
  const tried = await pace(
    mapGradually(stepsOf(files), ({ step: { command, labels }, file }) => {
      return { packed: pack(command), labels, file }
    }),
  )
  const commands = tried.map(({ packed }) => packed)
  const answer = commands.length === 0 ? undefined : await send({ op: 'tryCommands', commands })
  if (answer?.error !== undefined)
    results[0]?.faults.add(`the import cannot be checked: ${plainTextOf(answer.error)}`)
  for (const { command, index, text, isRefusal } of answer?.error ? [] : (answer?.findings ?? [])) {
    const { labels, file } = tried[command] as (typeof tried)[number]
    const result = results[file] as (typeof results)[number]
    const line = `${labels[index]}: ${text}`
    // An export has what clients have really declared, and has to be good for a restore.
    if (isRefusal || !result.isExport) result.faults.add(line)
    else result.warnings.push(line)
  }
  return results.map(({ faults, warnings }) => ({ faults: [...faults], warnings }))
}

function* stepsOf(files: readonly TriedFile[]): Generator<{ step: ImportStep; file: number }> {
  for (const [file, { steps }] of files.entries()) for (const step of steps) yield { step, file }
}
