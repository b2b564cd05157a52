// Imports the definitions that the configuration names, before clients are let in.

import { faultsText } from '../../../shared/definitions/faults.ts'
import type { SendCommand } from '../../../shared/definitions/import.ts'
import { importSteps, runSteps } from '../../../shared/definitions/import.ts'
import { lastImportParameter } from '../../../shared/definitions/last-import.ts'
import { tryImport } from '../../../shared/definitions/trial.ts'
import { firstWarnings, logWarnings } from '../../../shared/definitions/warnings.ts'
import type { Log } from '../../../shared/log.ts'
import type { ConfiguredDefinitions, DefinitionsFile } from './definitions-files.ts'

/** How often a long import tells how far it has come. */
const reportMs = 5000

/** Returns why the node cannot start with them, or undefined. */
export async function importConfiguredDefinitions(
  { files, hash }: ConfiguredDefinitions,
  skipIfUnchanged: boolean,
  send: SendCommand,
  log: Log,
): Promise<string | undefined> {
  const before = await lastHash(send)
  if (skipIfUnchanged && before === hash) {
    log.info('definitions are unchanged since the last import')
    return undefined
  }
  const tried = files.map((file) => ({ file, steps: importSteps(file.definitions) }))
  const found = await tryImport(tried, send)
  const faults = files.flatMap(({ origin }, at) =>
    (found[at]?.faults ?? []).map((fault) => `definitions in ${origin}: ${fault}`),
  )
  if (faults.length > 0) return faultsText(faults)
  for (const [at, file] of files.entries()) {
    const since = performance.now()
    const total = Object.values(file.definitions).reduce((sum, { length }) => sum + length, 0)
    let nextReport = since + reportMs
    const refused = await runSteps(importSteps(file.definitions), send, (done) => {
      if (performance.now() < nextReport) return
      nextReport = performance.now() + reportMs
      log.info(`importing definitions from ${file.origin}: ${done} of ${total}`)
    })
    logWarnings(log, file.origin, firstWarnings(found[at]?.warnings ?? []))
    if (refused?.error.reason === 'diskFull') {
      log.error(`definitions in ${file.origin} are not imported: ${refused.error.text}`, {
        code: 'disk_write_failed',
      })
      return undefined
    }
    if (refused !== undefined) {
      return `definitions in ${file.origin}: ${refused.label}: ${refused.error.text}`
    }
    const ms = Math.round(performance.now() - since)
    log.info(`imported definitions from ${file.origin} in ${ms} ms`, countsOf(file))
  }
  if (before !== hash) {
    await send({ op: 'setGlobalParameter', name: lastImportParameter, value: hash })
  }
  return undefined
}

async function lastHash(send: SendCommand): Promise<unknown> {
  const answer = await send({ op: 'listGlobalParameters' })
  if (answer.error !== undefined) return undefined
  return answer.items.find(({ name }) => name === lastImportParameter)?.value
}

/** How many of each kind the file has. */
function countsOf({ definitions }: DefinitionsFile): Readonly<Record<string, number>> {
  const counts = Object.entries(definitions).map(([kind, { length }]) => [kind, length] as const)
  return Object.fromEntries(counts.filter(([, count]) => count > 0))
}
