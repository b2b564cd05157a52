// Module hooks with which Node.js imports TypeScript itself. Vitest's own module runner turns each use of an
// import into a call of a getter, which costs tests of the broker's classes a quarter of their time.

import { readFileSync } from 'node:fs'
import { SourceMap } from 'node:module'
import { fileURLToPath } from 'node:url'
import { transformSync } from 'rolldown/utils'

/** These have the effect of the options in tsconfig.json. */
const options = {
  tsconfig: false,
  assumptions: { setPublicClassFields: true },
  typescript: { onlyRemoveTypeImports: true, removeClassFieldsWithoutInitializer: true },
}

function compile(path, sourcemap) {
  return transformSync(path, readFileSync(path, 'utf8'), { ...options, sourcemap })
}

export function load(url, context, nextLoad) {
  if (!new URL(url).pathname.endsWith('.ts')) return nextLoad(url, context)
  const { code, errors } = compile(fileURLToPath(url), false)
  if (errors.length > 0) throw new SyntaxError(errors.map(({ message }) => message).join('\n'))
  return { format: 'module', source: code, shortCircuit: true }
}

/** The line and column in the TypeScript source for a stack frame of the code that `load` returns. */
export function sourcePosition({ file, line, column }) {
  const origin = new SourceMap(compile(file, true).map).findOrigin(line, column)
  return { line: origin.lineNumber ?? line, column: origin.columnNumber ?? column }
}
