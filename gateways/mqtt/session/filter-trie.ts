// Finds the subscriptions that match a topic. Filters are kept as a tree with one node for each
// level. Callers remember what was found, so only topics that were not seen lately are looked up
// here.

import { TextMap } from '../../../shared/text-map.ts'

interface Node<T> {
  readonly level: string
  /** The next levels that are not wildcards. Most nodes have one, and a map takes three times the room of a node. */
  first: Node<T> | undefined
  others: TextMap<Node<T>> | undefined
  plus: Node<T> | undefined
  /** Who holds the filter that ends here, and who holds the filter that goes on with `#`. */
  here: T[] | undefined
  below: T[] | undefined
}

export class FilterTrie<T> {
  private readonly root: Node<T>

  constructor() {
    this.root = newNode('')
  }

  add(filter: string, holder: T): void {
    const levels = filter.split('/')
    const open = levels.at(-1) === '#'
    if (open) levels.pop()
    let node = this.root
    for (const level of levels) node = childFor(node, level)
    const end = open ? 'below' : 'here'
    // Most filters have one holder, and an array that grows has room for 16 more.
    if (node[end] === undefined) node[end] = [holder]
    else node[end].push(holder)
  }

  /** Takes back one `add`. */
  remove(filter: string, holder: T): void {
    const levels = filter.split('/')
    const open = levels.at(-1) === '#'
    if (open) levels.pop()
    removeBelow(this.root, levels, 0, open, holder)
  }

  /**
   * Appends the holders of all filters that match `topic`. One who holds several of them is
   * appended several times.
   */
  match(topic: string, out: T[]): void {
    const levels = topic.split('/')
    // A wildcard in the first level does not match topics that begin with `$` [MQTT-4.7.2-1].
    if (topic.startsWith('$')) {
      const child = childOf(this.root, levels[0] as string)
      if (child !== undefined) collect(child, levels, 1, out)
      return
    }
    collect(this.root, levels, 0, out)
  }

  isEmpty(): boolean {
    return isBare(this.root)
  }
}

function newNode<T>(level: string): Node<T> {
  return {
    level,
    first: undefined,
    others: undefined,
    plus: undefined,
    here: undefined,
    below: undefined,
  }
}

function childOf<T>({ first, others }: Node<T>, level: string): Node<T> | undefined {
  return first?.level === level ? first : others?.get(level)
}

function childFor<T>(node: Node<T>, level: string): Node<T> {
  const known = level === '+' ? node.plus : childOf(node, level)
  if (known !== undefined) return known
  const child = newNode<T>(level)
  if (level === '+') node.plus = child
  else if (node.first === undefined) node.first = child
  else node.others = (node.others ?? new TextMap<Node<T>>()).set(level, child)
  return child
}

function collect<T>(node: Node<T>, levels: readonly string[], at: number, out: T[]): void {
  // `a/#` matches `a` too.
  if (node.below !== undefined) for (const holder of node.below) out.push(holder)
  if (at === levels.length) {
    if (node.here !== undefined) for (const holder of node.here) out.push(holder)
    return
  }
  const child = childOf(node, levels[at] as string)
  if (child !== undefined) collect(child, levels, at + 1, out)
  if (node.plus !== undefined) collect(node.plus, levels, at + 1, out)
}

function removeBelow<T>(
  node: Node<T>,
  levels: readonly string[],
  at: number,
  open: boolean,
  holder: T,
): void {
  const level = levels[at]
  if (level === undefined) {
    const end = open ? 'below' : 'here'
    const holders = node[end] ?? []
    const place = holders.indexOf(holder)
    if (place >= 0) holders.splice(place, 1)
    if (holders.length === 0) node[end] = undefined
    return
  }
  const child = level === '+' ? node.plus : childOf(node, level)
  if (child === undefined) return
  removeBelow(child, levels, at + 1, open, holder)
  if (!isBare(child)) return
  if (level === '+') node.plus = undefined
  else if (child === node.first) node.first = undefined
  else if (node.others?.size === 1) node.others = undefined
  else node.others?.delete(level)
}

function isBare({ below, first, here, others, plus }: Node<unknown>): boolean {
  return (first ?? others ?? plus ?? here ?? below) === undefined
}
