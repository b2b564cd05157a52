// Exports and imports definitions, in the file format of RabbitMQ.

import { readFileSync, writeFileSync } from 'node:fs'
import { isItem, path } from '../client/api.ts'
import { CliError, exitCodes, usageError } from '../errors.ts'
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
    about: 'declare all that is in a file; what is there and not in it stays',
    arguments: [{ name: 'file', optional: true, about: 'without it, the standard input' }],
    options: { ...format, 'skip-if-unchanged': { about: '', ignored: true } },
    timeoutSeconds: importSeconds,
    examples: ['import_definitions backup.json'],
    banner: (_, file) =>
      `Importing definitions in JSON from ${file === undefined ? 'standard input' : `a file at "${file}"`} ...`,
    run: async (call, file) => {
      checkFormat(call)
      await importFile(call, await readInput(file))
      return undefined
    },
  },
  {
    name: 'apply',
    about: 'show how the broker differs from a definitions file, and change it to match',
    arguments: [{ name: 'file', about: 'a JSON file, or - for the standard input' }],
    options: {
      plan: { about: 'only show the changes' },
      prune: {
        about:
          'also delete everything that is not in the file, including additional passwords of its users and limits of its vhosts',
      },
    },
    timeoutSeconds: importSeconds,
    examples: ['apply shop.json --plan', 'apply shop.json'],
    run: async (call, file) => {
      const { api, has } = call
      const text = await readInput(file)
      const query = has('prune') ? '?prune=true' : ''
      const plan = await api.post(`/definitions/plan${query}`, text)
      if (!isItem(plan)) throw new CliError('this broker cannot plan changes', exitCodes.software)
      if (!has('plan')) await importFile(call, text, has('prune') ? 'prune=true&' : '')
      const warnings = Array.isArray(plan['warnings']) ? plan['warnings'].map(String) : []
      const done = has('plan') ? [] : ['The broker has been changed.']
      return {
        text: [String(plan['text']).trimEnd(), ...warnings, ...done].join('\n'),
        value: plan,
      }
    },
  },
]

/**
 * Imports a file, and shows how far that has come if it takes long. The import goes on when this program is
 * interrupted.
 */
async function importFile({ api, quiet }: Call, text: string, query: string = ''): Promise<void> {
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
  if (!isItem(job) || typeof job['reason'] !== 'string') return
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
export async function readInput(file: string | undefined): Promise<string> {
  if (file !== undefined && file !== '-') return onFile(() => readFileSync(file, 'utf8'))
  const { readAll } = await import('../input.ts')
  return (await readAll()).toString()
}

export function onFile<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new CliError((error as Error).message, exitCodes.data)
  }
}
