// Changes the arguments of a queue that exists.

import { parseKeepingLongs } from '../../../shared/exact-json.ts'
import type { Item } from '../client/api.ts'
import { isItem, path } from '../client/api.ts'
import { canAsk, confirmLoss } from '../confirm.ts'
import { usageError } from '../errors.ts'
import type { Report } from '../output/result.ts'
import type { Argument, Call, Verb } from '../verb.ts'
import { parseJson } from './json-argument.ts'

const queue: Argument = { name: 'queue', choices: 'queues' }

export const queueAlterationVerbs: readonly Verb[] = [
  {
    name: 'alter_queue',
    about: 'change the arguments or the type of a queue, which keeps its messages and clients',
    arguments: [
      queue,
      {
        name: 'argument',
        about: 'name=value, or an object of JSON with several; the value null removes one',
        many: true,
      },
    ],
    options: {
      preview: { about: 'only show what would happen' },
      yes: { about: 'do not ask before a lower limit drops messages' },
    },
    examples: [
      'alter_queue orders x-max-length=10000 --preview',
      'alter_queue orders x-queue-type=quorum x-max-priority=null',
      `alter_queue orders '{"x-dead-letter-exchange": "failed"}'`,
    ],
    notes: 'Clients may declare the queue as before until you run forget_earlier_arguments.',
    run: alter,
  },
  {
    name: 'forget_earlier_arguments',
    about: 'refuse clients that declare a queue as it was before alter_queue',
    arguments: [queue],
    run: async ({ api, vhost }, name = '') => {
      await api.delete(path`/queues/${vhost}/${name}/earlier-arguments`)
      return undefined
    },
  },
]

async function alter(call: Call, name = '', ...words: string[]): Promise<Report> {
  const { api, has, vhost } = call
  const at = path`/queues/${vhost}/${name}`
  const body = { arguments: Object.fromEntries(words.flatMap(argumentsIn)) }
  const preview = (await api.patch(`${at}?preview=true`, body)) as Item
  const shown = [
    `Arguments: ${JSON.stringify(preview['arguments'])}`,
    ...(preview['notes'] as readonly string[]),
  ]
  const dropped = Number(preview['messages_dropped'])
  if (has('preview')) {
    const last = `${dropped === 0 ? 'No message would be dropped. ' : ''}Nothing was changed.`
    return { text: [...shown, last].join('\n'), value: preview }
  }
  const asks = dropped > 0 && canAsk(call)
  if (asks) await confirmLoss(shown, `${dropped} messages are over the new limit.`)
  await api.patch(at, body)
  const done =
    'The queue has been changed. Clients may declare it as before until you run forget_earlier_arguments.'
  return { text: [...(asks ? [] : shown), done].join('\n'), value: preview }
}

function argumentsIn(word: string): [string, unknown][] {
  const table = word.trimStart().startsWith('{') ? parseJson(word, 'the argument') : undefined
  if (isItem(table)) return Object.entries(table)
  const [, name, text = ''] = /^([^=]+)=(.*)$/s.exec(word) ?? []
  if (name === undefined) throw usageError(`'${word}' is neither name=value nor an object of JSON`)
  try {
    return [[name, parseKeepingLongs(text)]]
  } catch {
    return [[name, text]]
  }
}
