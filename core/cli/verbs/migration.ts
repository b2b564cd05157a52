// Moves in from another broker. The migration runs in the broker, so these verbs can be interrupted at any time.

import type { Item } from '../client/api.ts'
import { isItem, RefusedError } from '../client/api.ts'
import { CliError, exitCodes, usageError } from '../errors.ts'
import { readLine } from '../input.ts'
import type { Report } from '../output/result.ts'
import { pause } from '../pause.ts'
import type { Call, Options, Verb } from '../verb.ts'
import { showProgress } from './job-progress.ts'
import {
  planText,
  printableLines,
  progressText,
  statusText,
  sumOf,
  textsOf,
} from './migration-text.ts'

const passwordVariable = 'WARREN_CLI_FROM_PASSWORD'
const from = '--from http://admin@rabbit.example:15672'

const withSource = {
  options: {
    from: { value: 'url', about: 'the HTTP API of the old broker, with an administrator' },
    vhost: {
      value: 'name',
      short: 'p',
      many: true,
      about: 'a vhost to move; can be given more than once (all)',
    },
    amqp: {
      value: 'host:port',
      about: 'its AMQP listener, if that is not where it says; amqps:// is TLS',
    },
    stream: { value: 'host:port', about: 'the same for the stream protocol' },
    mqtt: { value: 'host:port', about: 'the same for MQTT' },
  } satisfies Options,
  notes: `The password is in the URL or in ${passwordVariable}, or a terminal asks for it.\nThis broker connects to the old one, so hosts and files are those that it sees: https://HOST?cacertfile=FILE names a private CA.`,
  // The old broker needs long to export very many definitions.
  timeoutSeconds: 600,
}

export const migrationVerbs: readonly Verb[] = [
  {
    name: 'migrate plan',
    about: 'show what would move from RabbitMQ, LavinMQ or another Warren, and what would differ',
    ...withSource,
    examples: [`migrate plan ${from}`],
    run: async (call) => {
      const plan = await post(call, 'plan', await sourceOf(call))
      const isClear = textsOf(plan['obstacles']).length === 0
      return {
        text: planText(plan),
        value: plan,
        exitCode: isClear ? exitCodes.done : exitCodes.failed,
      }
    },
  },
  {
    name: 'migrate start',
    about: 'copy the definitions and join the brokers, so that applications can switch one by one',
    ...withSource,
    examples: [`migrate start ${from}`, `migrate start ${from} --vhost shop --vhost billing`],
    run: async (call) => reportOf(await post(call, 'start', await sourceOf(call))),
  },
  {
    name: 'migrate status',
    about: 'show how far the migration is, and which clients are still on the old broker',
    examples: ['migrate status --watch'],
    run: async ({ api }) => reportOf(await api.item('/migration')),
  },
  {
    name: 'migrate finish',
    about: 'move the remaining messages, compare the counts, and leave the old broker',
    options: {
      force: {
        about: 'wait neither for the clients of the old broker nor for its delayed messages',
      },
      abandon: {
        about: 'end without an old broker that is gone for good, and without its messages',
      },
    },
    run: (call) => end(call, call.has('abandon') ? 'abandon' : 'finish'),
  },
  {
    name: 'migrate undo',
    about: 'give all messages back to the old broker, and end the migration',
    options: { force: { about: 'wait neither for the clients here nor for delayed messages' } },
    run: (call) => end(call, 'undo'),
  },
]

async function sourceOf(call: Call): Promise<Item> {
  const address = call.option('from')
  if (address === undefined) throw usageError(`say where the old broker is, as in ${from}`)
  let password = process.env[passwordVariable]
  const lacksPassword = /^(\w+:\/\/)?[^:]*@/.test(address)
  if (lacksPassword && !password) {
    if (!process.stdin.isTTY)
      throw usageError(`give the password of the old broker in the URL, or in ${passwordVariable}`)
    process.stderr.write('Password of the old broker: ')
    password = await readLine()
  }
  const listeners = ['amqp', 'stream', 'mqtt'].map((name) => [name, call.option(name)])
  return { from: address, password, vhosts: call.all('vhost'), ...Object.fromEntries(listeners) }
}

async function post({ api }: Call, step: string, body: Item): Promise<Item> {
  try {
    const answer = await api.post(`/migration/${step}`, body)
    if (isItem(answer)) return answer
  } catch (error) {
    const isEarly = error instanceof RefusedError && error.status === 409
    throw isEarly ? new CliError(printableLines(error.message), exitCodes.tryLater) : error
  }
  throw new CliError('this broker cannot migrate', exitCodes.software)
}

async function end(call: Call, step: 'finish' | 'undo' | 'abandon'): Promise<Report> {
  const goal = step === 'undo' ? 'undone' : 'finished'
  const force = call.has('force')
  let status = await call.api.item(`/migration?clients=${step === 'abandon'}`)
  if (isItem(status['clients_there']) && status['abandoned'] !== true && !force) {
    const text =
      'the old broker still answers, so finish can move its messages. To leave them there, add --force'
    throw new CliError(text, exitCodes.data)
  }
  if (status['phase'] !== goal) status = await follow(call, await post(call, step, { force }))
  // Only force leaves messages behind.
  const left = status['forced'] === true ? sumOf(status, step === 'undo' ? 'here' : 'there') : 0
  const isDone = status['phase'] === goal && left === 0
  return { ...reportOf(status), exitCode: isDone ? exitCodes.done : exitCodes.failed }
}

/** Tells each phase, and each reason to wait, when it comes up. */
async function follow(call: Call, begun: Item): Promise<Item> {
  let status = begun
  let told: readonly string[] = []
  try {
    while (status['ended_at'] === undefined) {
      const waits = textsOf(status['waits_for']).map((each) => `Waiting: ${each}`)
      const lines = [
        String(status['description']),
        ...textsOf(status['problems']).map((each) => `Problem: ${each}`),
        ...(waits.length === 0 ? [] : [...waits, String(status['next_step'])]),
      ]
      showProgress(call, '')
      for (const line of lines.filter(
        (each) => !call.quiet && !told.includes(withoutNumbers(each)),
      ))
        process.stderr.write(`${printableLines(line)}\n`)
      told = lines.map(withoutNumbers)
      showProgress(call, progressText(status))
      await pause(200)
      status = await call.api.item('/migration?clients=false')
    }
    return status
  } catch (error) {
    if (error instanceof CliError)
      error.message +=
        '\nThe migration goes on when the broker runs. To follow it, give this command again.'
    throw error
  } finally {
    showProgress(call, '')
  }
}

function withoutNumbers(line: string): string {
  return line.replaceAll(/ \d+ /g, ' ')
}

function reportOf(status: Item): Report {
  const isWell = textsOf(status['problems']).length === 0
  return {
    text: statusText(status),
    value: status,
    exitCode: isWell ? exitCodes.done : exitCodes.failed,
  }
}
