// Loads a library at its first use, so that threads which never need it save its time and memory at their start.

/** Returns a function that gives the exports of the package `name`. */
export function lateLibrary<Library>(name: string): () => Library {
  let library: Library | undefined
  return () => {
    library ??= nodeRequire()(name) as Library
    return library
  }
}

/** Jest runs the broker for tests in a sandbox whose `require` cannot load ES modules. This is that of Node.js. */
function nodeRequire(): NodeJS.Require {
  const outer: NodeJS.Process = process.getBuiltinModule('node:vm').runInThisContext('process')
  return outer.getBuiltinModule('node:module').createRequire(import.meta.url)
}
