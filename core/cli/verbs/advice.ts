// What an operator should do now. Warren knows it by itself; for RabbitMQ it is found here.

import type { Api, Item } from '../client/api.ts'
import { isItem } from '../client/api.ts'
import { alarmsOf, numberAt } from './overview.ts'

export interface Advice {
  /** Whether clients are blocked or cannot use something right now. */
  readonly urgent: boolean
  readonly text: string
}

/** What Warren says is wrong. Undefined: the broker is one that does not tell. */
export async function readProblems(api: Api): Promise<readonly Item[] | undefined> {
  const { body } = await api.send('GET', '/problems')
  if (!Array.isArray(body)) return undefined
  // The others may be meant so.
  return body.filter(isItem).filter(({ severity }) => severity !== 'info')
}

export function adviceOf({ remedy, severity, text }: Item): Advice {
  const help = isItem(remedy) ? ` ${remedy['text']}` : ''
  return { urgent: severity === 'critical', text: `${text}${help}` }
}

/** What is wrong with RabbitMQ, as far as its lists show it. */
export async function guessAdvice(api: Api, nodes: readonly Item[]): Promise<readonly Advice[]> {
  const queues = await fullQueues(api)
  return [...nodeAdvice(nodes), ...queues.flatMap(queueAdvice)]
}

/** Returns the queues with the most waiting messages. */
async function fullQueues(api: Api): Promise<readonly Item[]> {
  const columns = 'name,vhost,state,consumers,messages_ready,message_stats.deliver_get_details.rate'
  const order = 'sort=messages_ready&sort_reverse=true'
  const { items } = await api.item(`/queues?page=1&page_size=20&${order}&columns=${columns}`)
  return Array.isArray(items) ? items : []
}

function nodeAdvice(nodes: readonly Item[]): Advice[] {
  const alarms = alarmsOf(nodes).map(({ node, resource }) => ({
    urgent: true,
    text:
      resource === 'memory'
        ? `${node} has too little memory, so publishers wait: consume or delete messages, or raise the limit with set_vm_memory_high_watermark`
        : `${node} has too little disk, so publishers wait: free some, or lower the limit with set_disk_free_limit`,
  }))
  const stopped = nodes
    .filter(({ running }) => running === false)
    .map(({ name }) => ({ urgent: true, text: `the node ${name} does not run: start it` }))
  const full = nodes
    .filter((node) => numberAt(node, 'fd_used') > 0.9 * (numberAt(node, 'fd_total') || Infinity))
    .map(({ name }) => ({
      urgent: false,
      text: `${name} has nearly as many files and sockets open as it may: raise the limit (ulimit -n)`,
    }))
  return [...alarms, ...stopped, ...full]
}

function queueAdvice(queue: Item): Advice[] {
  const { name, vhost, state } = queue
  const named = `queue ${name}${vhost === '/' ? '' : ` (virtual host ${vhost})`}`
  if (state === 'down' || state === 'crashed' || state === 'minority')
    return [{ urgent: true, text: `${named} cannot be used, its state is ${state}: see the log` }]
  const waiting = numberAt(queue, 'messages_ready')
  if (waiting < 1000 || numberAt(queue, 'consumers') > 0) return []
  const text = `${waiting} messages wait in ${named} and nobody consumes them: start a consumer`
  return [{ urgent: false, text }]
}
