// Exports and imports definitions, in the file format of RabbitMQ.

import { readFileSync, writeFileSync } from 'node:fs'
import { decodeFile } from '../../../shared/definitions/file-text.ts'
import type { Item } from '../client/api.ts'
import { isItem, path } from '../client/api.ts'
import { canAsk, confirmLoss } from '../confirm.ts'
import { CliError, exitCodes, usageError } from '../errors.ts'
import type { Report } from '../output/result.ts'
import { pause } from '../pause.ts'
import type { Call, Options, Verb } from '../verb.ts'

/** Files with 100,000 queues take a while. */
const importSeconds = 600
/** How often a long import is asked how far it has come. */
const lookMs = 250
const format: Options = { format: { value: 'json', about: 'json is the only one' } }

export const definitionVerbs: readonly Verb[] = [
  {
    name: 'export_definitions',
    about: 'write all that is declared to a file: users, virtual hosts, queues, policies and so on',
    arguments: [{ name: 'file', about: '- for the standard output' }],
    options: {
      ...format,
      'no-secrets': { about: 'leave out users, their permissions, and the passwords of links' },
    },
    examples: ['export_definitions backup.json', 'export_definitions - | jq .queues'],
    banner: (_, file) =>
      file === '-' ? '' : `Exporting definitions in JSON to a file at "${file}" ...`,
    run: async (call, file = '') => {
      checkFormat(call)
      const definitions = await call.api.get(
        `/definitions${call.has('no-secrets') ? '?secrets=false' : ''}`,
      )
      if (file === '-') return JSON.stringify(definitions)
      const text = `${JSON.stringify(definitions, undefined, 2)}\n`
      // Nobody else may read the file, as it contains password hashes.
      onFile(() => writeFileSync(file, text, { mode: 0o600 }))
      return undefined
    },
  },
  {
    name: 'import_definitions',
    about:
      'declare all that is in a file, or nothing if it has a fault; what is there and not in it stays',
    arguments: [{ name: 'file', optional: true, about: 'without it, the standard input' }],
    options: { ...format, 'skip-if-unchanged': { about: '', ignored: true } },
    timeoutSeconds: importSeconds,
    examples: ['import_definitions backup.json'],
    banner: (_, file) =>
      `Importing definitions in JSON from ${file === undefined ? 'standard input' : `a file at "${file}"`} ...`,
    run: async (call, file) => {
      checkFormat(call)
      const warnings = await importFile(call, await readInput(file))
      return warnings.length === 0 ? undefined : { text: warnings.join('\n'), value: { warnings } }
    },
  },
  {
    name: 'apply',
    about: 'show how the broker differs from a definitions file, and change it to match',
    arguments: [{ name: 'file', about: 'a JSON or YAML file, or - for the standard input' }],
    options: {
      plan: { about: 'only show the changes' },
      prune: {
        about:
          'also delete everything that is not in the file, including additional passwords of its users and limits of its vhosts; at a terminal, this asks first',
      },
      yes: { about: 'do not ask before deleting, or before a lower limit drops messages' },
      'plan-id': {
        value: 'ID',
        about: 'change nothing unless the plan is still the one with this id',
      },
    },
    timeoutSeconds: importSeconds,
    examples: ['apply shop.json --plan', 'apply shop.json'],
    run: apply,
  },
]

async function apply(call: Call, file?: string): Promise<Report> {
  const { api, has } = call
  const text = await readInput(file)
  const prune = has('prune') ? 'prune=true&' : ''
  const plan = await api.post(`/definitions/plan?${prune}`, text)
  if (!isItem(plan) || !isItem(plan['summary']))
    throw new CliError('this broker cannot plan changes', exitCodes.software)
  const { add = 0, change = 0, conflict = 0, delete: deleted = 0 } = plan['summary'] as Counts
  const shown = [String(plan['text']).trimEnd(), ...warningsOf(plan)]
  if (has('plan')) return { text: [...shown, `Plan id: ${plan['id']}`].join('\n'), value: plan }
  const id = call.option('plan-id') ?? String(plan['id'])
  const dropped = Number(plan['messages_dropped'] ?? 0)
  const losses = [
    ...(deleted > 0 ? [`${deleted} to delete, queues with their messages.`] : []),
    ...(dropped > 0 ? [`${dropped} messages are over new limits.`] : []),
  ]
  const asks = losses.length > 0 && call.option('plan-id') === undefined && canAsk(call)
  if (asks) await confirmLoss(shown, losses.join(' '))
  await importFile(call, text, `${prune}plan_id=${encodeURIComponent(id)}&`)
  const done =
    add + change + deleted === 0 ? 'Nothing was changed.' : 'The broker has been changed.'
  const lines = [...(asks ? [] : shown), done]
  if (conflict === 0) return { text: lines.join('\n'), value: plan }
  lines.push(
    'The broker still differs from the file: to change a queue or an exchange marked with !, delete it first.',
  )
  return { text: lines.join('\n'), value: plan, exitCode: exitCodes.failed }
}

type Counts = Readonly<Partial<Record<string, number>>>

function warningsOf({ warnings }: Item): string[] {
  return Array.isArray(warnings) ? warnings.map((each) => `Warning: ${each}`) : []
}

/**
 * Imports a file, and shows how far that has come if it takes long. The import goes on when this program is
 * interrupted. Returns its warnings.
 */
async function importFile({ api, quiet }: Call, text: string, query = ''): Promise<string[]> {
  let job = await api.post(`/definitions?${query}background=true`, text)
  const { stderr } = process
  const isShown = stderr.isTTY && !quiet
  // RabbitMQ has no such jobs, and answers when all is done.
  while (isItem(job) && job['running'] === true) {
    const [done, left] = [Number(job['done']), Number(job['left'])]
    if (isShown) stderr.write(`\r${progressText(done, done + left)}\x1b[K`)
    await pause(lookMs)
    job = await api.get(path`/imports/${String(job['id'])}`)
  }
  if (isShown) stderr.write('\r\x1b[K')
  if (!isItem(job)) return []
  if (typeof job['reason'] !== 'string') return warningsOf(job)
  const code = job['error'] === 'service_unavailable' ? exitCodes.unavailable : exitCodes.data
  throw new CliError(job['reason'], code)
}

function progressText(done: number, total: number): string {
  const percent = total === 0 ? 100 : Math.floor((done / total) * 100)
  return `${done.toLocaleString('en')} of ${total.toLocaleString('en')} changes (${percent} %)`
}

function checkFormat(call: Call): void {
  const given = call.option('format') ?? 'json'
  if (given.toLowerCase() !== 'json') throw usageError(`definitions are JSON, not ${given}`)
}

/** Reads a file, or the standard input if `file` is undefined or `-`. */
async function readInput(file: string | undefined): Promise<string> {
  if (file !== undefined && file !== '-') return onFile(() => decodeFile(readFileSync(file)))
  const { readAll } = await import('../input.ts')
  const bytes = await readAll()
  return onFile(() => decodeFile(bytes))
}

export function onFile<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new CliError((error as Error).message, exitCodes.data)
  }
}
