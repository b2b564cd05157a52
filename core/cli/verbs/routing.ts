// Where messages would go, and who depends on a queue or exchange.

import type { Item } from '../client/api.ts'
import { isItem, path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import { printable } from '../output/printable.ts'
import type { Call, Verb } from '../verb.ts'
import { parseJson } from './json-argument.ts'
import { itemsOf } from './overview.ts'

type Kind = 'queue' | 'exchange'

/** A deletion names so many dependants. */
const namedMax = 10

export const routingVerbs: readonly Verb[] = [
  {
    name: 'route',
    about: 'tell where a message would go and why, without publishing it',
    arguments: [
      { name: 'exchange', about: 'amq.default is the default one', choices: 'exchanges' },
      { name: 'routing_key', optional: true },
    ],
    options: {
      headers: { value: 'json', about: 'with their types: {"size": 3, "code": "3"}' },
      cc: { value: 'key', about: 'a further routing key', many: true },
      bcc: { value: 'key', about: 'one that consumers do not see', many: true },
      properties: { value: 'json', about: 'such as {"message_id": "17"}' },
      bytes: { value: 'number', about: 'the size of the body (0)' },
    },
    examples: ['route shop order.17.paid', `route kinds --headers '{"size": 3}' --cc audit`],
    run: async (call, exchange = '', key = '') => {
      const body = {
        routing_key: key,
        properties: propertiesOf(call),
        payload_bytes: call.option('bytes'),
      }
      const route = (await call.api.post(
        path`/exchanges/${call.vhost}/${exchange}/route`,
        body,
      )) as Item
      return { text: `${route['text']}\n\n${stepsText(route)}`, value: route }
    },
  },
  {
    name: 'dead_letter_route',
    about: 'tell where the dead letters of a queue can go',
    arguments: [{ name: 'queue', choices: 'queues' }],
    run: async ({ api, vhost }, queue = '') => {
      const route = await api.item(path`/queues/${vhost}/${queue}/dead-letter-route`)
      const hasRoute = itemsOf(route['steps']).length > 1
      return {
        text: hasRoute ? stepsText(route) : 'The queue has no dead-letter exchange.',
        value: route,
      }
    },
  },
  {
    name: 'list_dependants',
    about: 'list whose dead letters or unrouted messages can come to a queue or exchange',
    arguments: [{ name: 'kind', choices: ['queue', 'exchange'] }, { name: 'name' }],
    examples: ['list_dependants exchange failed'],
    run: async (call, kind = '', name = '') => {
      if (kind !== 'queue' && kind !== 'exchange')
        throw usageError(`'${kind}' is neither queue nor exchange`)
      const rows = await call.api.list(dependantsPath(call, kind, name))
      return { columns: ['type', 'name', 'setting', 'exchange', 'source', 'policy'], rows }
    },
  },
]

/** Deletes a queue or exchange by `remove`, and then warns of those who depended on it. Scripts read only the output. */
export async function deleteAndWarn(
  call: Call,
  kind: Kind,
  name: string,
  remove: () => Promise<unknown>,
): Promise<void> {
  // RabbitMQ does not know the request, and must still delete.
  const { body } = await call.api.send(
    'GET',
    `${dependantsPath(call, kind, name)}?page=1&page_size=${namedMax}`,
  )
  await remove()
  const page = isItem(body) ? body : {}
  const lines = itemsOf(page['items']).map(({ text }) => String(text))
  if (lines.length === 0) return
  const more = Number(page['total_count']) - lines.length
  const warning = `Warning: these relied on the ${kind} '${name}', so their messages may now be lost:`
  process.stderr.write(
    `${[warning, ...lines, ...(more > 0 ? [`And ${more} more.`] : [])].map(printable).join('\n  ')}\n`,
  )
}

function dependantsPath({ vhost }: Call, kind: Kind, name: string): string {
  return path`/${`${kind}s`}/${vhost}/${name}/dependants`
}

function propertiesOf(call: Call): Item {
  const [properties = {}, headers] = ['properties', 'headers'].map((option) => {
    const value = parseJson(call.option(option) ?? '{}', `--${option}`)
    if (!isItem(value)) throw usageError(`--${option} must be a JSON object`)
    return value
  })
  const keys = ['CC', 'BCC'].map((name) => [name, call.all(name.toLowerCase())] as const)
  const further = Object.fromEntries(keys.filter(([, given]) => given.length > 0))
  return { ...properties, headers: { ...(properties['headers'] as Item), ...headers, ...further } }
}

function stepsText(route: Item): string {
  const depths: number[] = []
  const lines = itemsOf(route['steps']).map((step) => {
    const depth = (depths[Number(step['from'])] ?? -1) + 1
    depths.push(depth)
    return printable(
      `${'  '.repeat(depth)}${placeOf(step)}: ${step['reason']} ${step['text']}`.trimEnd(),
    )
  })
  return [...lines, ...(route['truncated'] === true ? ['Further steps are left out.'] : [])].join(
    '\n',
  )
}

function placeOf({ name, type }: Item): string {
  if (type === 'subscribers') return 'MQTT subscribers of QoS 0'
  if (type === 'requester') return 'a client that waits for a reply'
  return name === '' ? 'the default exchange' : `${type} '${name}'`
}
