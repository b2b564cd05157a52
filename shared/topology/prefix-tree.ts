// A map that finds the values of all keys that a text begins with, in a time that depends only on the length of that
// text. It is a radix tree, so it has at most two nodes for each key.

interface Node<V> {
  /** The characters between the parent and this node. */
  label: string
  value: V | undefined
  /** They are found by the first character of their label. */
  readonly children: Map<number, Node<V>>
}

export class PrefixTree<V> {
  readonly #root: Node<V> = newNode('')

  get(key: string): V | undefined {
    return this.#pathTo(key)?.at(-1)?.value
  }

  set(key: string, value: V): void {
    let node = this.#root
    for (let at = 0; at < key.length; at += node.label.length) {
      const child = node.children.get(key.charCodeAt(at))
      node = adopt(node, child === undefined ? newNode(key.slice(at)) : split(child, key, at))
    }
    node.value = value
  }

  delete(key: string): void {
    const path = this.#pathTo(key) ?? []
    let node = path.pop()
    if (node === undefined) return
    node.value = undefined
    // A node without a value is needed only where keys part.
    for (const parent of path.reverse()) {
      if (node.value !== undefined || node.children.size > 1) return
      const [child] = node.children.values()
      if (child === undefined) parent.children.delete(node.label.charCodeAt(0))
      else {
        child.label = node.label + child.label
        adopt(parent, child)
      }
      node = parent
    }
  }

  /** The values of all keys that `text` begins with. The shortest key comes first. */
  valuesAlong(text: string): V[] {
    const values: V[] = []
    let at = 0
    for (let node: Node<V> | undefined = this.#root; node; node = childAlong(node, text, at)) {
      if (node.value !== undefined) values.push(node.value)
      at += node.label.length
    }
    return values
  }

  /** The nodes from the root to that of this key, if it has one. */
  #pathTo(key: string): Node<V>[] | undefined {
    const path: Node<V>[] = []
    let at = 0
    for (let node: Node<V> | undefined = this.#root; node; node = childAlong(node, key, at)) {
      path.push(node)
      at += node.label.length
    }
    return at === key.length ? path : undefined
  }
}

function newNode<V>(label: string): Node<V> {
  return { label, value: undefined, children: new Map() }
}

function childAlong<V>(node: Node<V>, text: string, at: number): Node<V> | undefined {
  const child = node.children.get(text.charCodeAt(at))
  return child !== undefined && text.startsWith(child.label, at) ? child : undefined
}

function adopt<V>(parent: Node<V>, child: Node<V>): Node<V> {
  parent.children.set(child.label.charCodeAt(0), child)
  return child
}

/** Returns the node at which the key, from `at` on, leaves the label of `node`. That is a new parent, or `node` itself. */
function split<V>(node: Node<V>, key: string, at: number): Node<V> {
  const { label } = node
  let shared = 1
  while (shared < label.length && label[shared] === key[at + shared]) shared++
  if (shared === label.length) return node
  const parent = newNode<V>(label.slice(0, shared))
  node.label = label.slice(shared)
  adopt(parent, node)
  return parent
}
