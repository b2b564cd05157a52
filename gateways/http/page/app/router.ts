// Where one is: the address behind `#`, as RabbitMQ's page has it (`#/queues/%2F/orders`). What is chosen
// on a page, such as a filter, is behind a `?`, so that links and the back button keep it.

import { effect, signal } from '@preact/signals'

export interface Route {
  /** Names in the path, decoded. */
  readonly parts: readonly string[]
  readonly query: URLSearchParams
}

export const route = signal(readRoute())

function readRoute(): Route {
  const [path = '', query] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s)
  const parts = path.split('/').filter((part) => part !== '')
  return { parts: parts.map(decoded), query: new URLSearchParams(query) }
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** The address of a page: `link('queues', '/', 'orders')`. */
export function link(...parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join('/')}`
}

export function go(address: string): void {
  location.hash = address
}

/** Sets what is chosen on this page; an empty text takes it away. No step for the back button. */
export function choose(choices: Readonly<Record<string, string>>): void {
  const { parts, query } = route.value
  // A link has changed the address, and its event is still to come. That must not be undone.
  if (link(...readRoute().parts) !== link(...parts)) return
  const next = new URLSearchParams(query)
  for (const [name, value] of Object.entries(choices)) {
    if (value === '') next.delete(name)
    else next.set(name, value)
  }
  const text = next.toString()
  history.replaceState(null, '', `${link(...parts)}${text === '' ? '' : `?${text}`}`)
  route.value = readRoute()
}

addEventListener('hashchange', () => {
  route.value = readRoute()
})

/** The tab is named after the page, so that several can be told apart. */
export function nameTab(name: string): void {
  document.title = `${name} · Warren`
}

effect(() => nameTab(route.value.parts.at(-1) ?? 'Overview'))
