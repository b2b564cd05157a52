// Node.js 20 gives each object a hidden class of its own if its literal begins with a spread and then adds a property,
// as `{ ...login, verdict }` does. That takes ten times as long, fills the old generation, and slows down all code that
// reads such objects. Any other entry in front makes V8 build them in the usual way. This costs later versions
// 0.3 µs for each object, so the plugin should go when Node.js 20 is no longer supported.

import { parseSync, Visitor } from 'rolldown/utils'

/** It changes nothing, and unlike `...null`, the bundler does not remove it. */
const neutralEntry = '__proto__: Object.prototype, '

/** Most modules are in several bundles. */
const results = new Map()

export const sharedHiddenClasses = {
  name: 'shared-hidden-classes',
  transform: {
    filter: { id: /\.[cm]?js$/, code: /\{\s*\.\.\./ },
    handler: (code, id) => {
      if (!results.has(code)) results.set(code, rewrite(code, id))
      return results.get(code)
    },
  },
}

function rewrite(code, id) {
  const starts = [0]
  new Visitor({
    ObjectExpression: ({ properties: [first, second] }) => {
      if (first?.type === 'SpreadElement' && second !== undefined) starts.push(first.start)
    },
  }).visit(parseSync(id, code).program)
  starts.sort((a, b) => a - b)
  return starts.map((start, index) => code.slice(start, starts[index + 1])).join(neutralEntry)
}
