// Node.js imports this before anything else in each process that runs tests.

import module from 'node:module'
import { isMainThread } from 'node:worker_threads'

// Most worker threads of tests run JavaScript.
if (isMainThread) await registerTypeScript()

export async function registerTypeScript() {
  // Node.js 26 deprecates `register`, and 20 has nothing else.
  if (module.registerHooks === undefined) module.register('./typescript-hooks.js', import.meta.url)
  else module.registerHooks(await import('./typescript-hooks.js'))
}
