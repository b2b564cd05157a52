// Finds the subscriptions that match a topic. Filters are kept as a tree with one node for each
// level. Callers remember what was found, so only topics that were not seen lately are looked up
// here.

interface Node<T> {
  /** The next levels that are not wildcards. */
  readonly children: Map<string, Node<T>>
  plus: Node<T> | undefined
  /** Who holds the filter that ends here, and who holds the filter that goes on with `#`. */
  here: T[]
  below: T[]
}

export class FilterTrie<T> {
  private readonly root: Node<T>

  constructor() {
    this.root = newNode()
  }

  add(filter: string, holder: T): void {
    const levels = filter.split('/')
    const open = levels.at(-1) === '#'
    if (open) levels.pop()
    let node = this.root
    for (const level of levels) node = childFor(node, level)
    const end = open ? 'below' : 'here'
    // Most filters have one holder, and an array that grows has room for 16 more.
    if (node[end].length === 0) node[end] = [holder]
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
      const child = this.root.children.get(levels[0] as string)
      if (child !== undefined) collect(child, levels, 1, out)
      return
    }
    collect(this.root, levels, 0, out)
  }

  isEmpty(): boolean {
    return isBare(this.root)
  }
}

function newNode<T>(): Node<T> {
  return { children: new Map(), plus: undefined, here: [], below: [] }
}

function childFor<T>(node: Node<T>, level: string): Node<T> {
  if (level === '+') {
    node.plus ??= newNode()
    return node.plus
  }
  let child = node.children.get(level)
  if (child === undefined) {
    child = newNode()
    node.children.set(level, child)
  }
  return child
}

function collect<T>(node: Node<T>, levels: readonly string[], at: number, out: T[]): void {
  // `a/#` matches `a` too.
  for (const holder of node.below) out.push(holder)
  if (at === levels.length) {
    for (const holder of node.here) out.push(holder)
    return
  }
  const child = node.children.get(levels[at] as string)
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
    const holders = open ? node.below : node.here
    const place = holders.indexOf(holder)
    if (place >= 0) holders.splice(place, 1)
    return
  }
  const child = level === '+' ? node.plus : node.children.get(level)
  if (child === undefined) return
  removeBelow(child, levels, at + 1, open, holder)
  if (!isBare(child)) return
  if (level === '+') node.plus = undefined
  else node.children.delete(level)
}

function isBare(node: Node<unknown>): boolean {
  return (
    node.children.size === 0 &&
    node.plus === undefined &&
    node.here.length === 0 &&
    node.below.length === 0
  )
}
