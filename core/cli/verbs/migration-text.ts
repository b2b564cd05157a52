// The plan and the status of a migration, for people.

import type { Item } from '../client/api.ts'
import { isItem } from '../client/api.ts'
import { printable } from '../output/printable.ts'
import { aligned } from '../output/tables.ts'
import { itemsOf, numberAt, sizeText, timeText } from './overview.ts'

export function planText(plan: Item): string {
  const vhosts = itemsOf(plan['vhosts'])
  const rows = vhosts.map((each) => ({ ...each, size: sizeText(numberAt(each, 'bytes')) }))
  const clients = entriesOf(plan['clients']).map(([protocol, count]) => `${count} by ${protocol}`)
  const listeners = entriesOf(plan['listeners']).map(([, uri]) => uri)
  const obstacles = textsOf(plan['obstacles'])
  return paragraphs([
    `From ${plan['product']} at ${plan['from']}, by ${listeners.join(', ')}`,
    table(['vhost', 'users', 'queues', 'messages', 'size'], rows),
    list(
      'Also moves',
      vhosts.flatMap(({ also, vhost }) =>
        textsOf(also).map((each) => `${each} in vhost '${vhost}'`),
      ),
    ),
    `${plan['estimate']}\nClients there now: ${clients.join(', ') || 'none'}`,
    list('What will differ', textsOf(plan['differences'])),
    list('What cannot move', textsOf(plan['cannot_move'])),
    list('It cannot start yet', obstacles),
    `Nothing was changed.${obstacles.length > 0 ? '' : ' Next: warren migrate start, with the same options'}`,
  ])
}

export function statusText(status: Item): string {
  const next = `Next: ${status['next_step']}`
  if (status['phase'] === 'none') return `${status['description']}\n${next}`
  const [started, ended] = [numberAt(status, 'started_at'), numberAt(status, 'ended_at')]
  const time =
    ended > 0
      ? `took ${timeText(ended - started)}`
      : `for ${timeText(Math.max(0, Date.now() - started))}`
  const rows = itemsOf(status['counts']).map((each) => ({
    vhost: each['vhost'],
    'came here': each['fetched'],
    'went there': each['sent'],
    'queued there': each['there'] ?? '?',
    'queued here': each['here'],
    'on their way': each['waiting'],
  }))
  return paragraphs([
    `${status['description']}\nFrom ${status['product']} at ${status['from']}, ${time}`,
    table(Object.keys(rows[0] ?? {}), rows),
    list('Problems', textsOf(status['problems'])),
    list('Waiting, because', textsOf(status['waits_for'])),
    clientsText(status),
    next,
  ])
}

export function progressText(status: Item): string {
  const [fetched, sent, there, here] = ['fetched', 'sent', 'there', 'here'].map((field) =>
    sumOf(status, field),
  )
  return status['phase'] === 'undoing'
    ? `${sent} messages have gone there, ${here} are left here`
    : `${fetched} messages have come, ${there} are left there`
}

/** Over all vhosts. */
export function sumOf({ counts }: Item, field: string): number {
  return itemsOf(counts).reduce((sum, each) => sum + numberAt(each, field), 0)
}

export function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : []
}

function clientsText({ clients_here: here, clients_there: there }: Item): string {
  if (!isItem(here)) return ''
  if (!isItem(there)) return `Clients: ${here['count']} here. The old broker does not answer.`
  const items = itemsOf(there['items'])
  const more = numberAt(there, 'count') - items.length
  return [
    `Clients: ${here['count']} here, ${there['count']} on the old broker`,
    table(['name', 'user', 'host', 'protocol', 'vhost'], items),
    more > 0 ? `and ${more} more` : '',
  ]
    .filter(Boolean)
    .join('\n')
}

function table(columns: readonly string[], rows: readonly Item[]): string {
  return rows.length === 0 ? '' : aligned({ columns, rows }, true)
}

function list(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : [`${title}:`, ...lines.map((line) => `- ${line}`)].join('\n')
}

function paragraphs(texts: readonly string[]): string {
  return printableLines(texts.filter(Boolean).join('\n\n'))
}

/** Clients choose the names of their connections and queues. */
export function printableLines(text: string): string {
  return text.split('\n').map(printable).join('\n')
}

function entriesOf(value: unknown): [string, unknown][] {
  return isItem(value) ? Object.entries(value) : []
}
