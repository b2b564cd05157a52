// Node.js imports this before anything else in each process that runs tests.

import { registerHooks } from 'node:module'
import { isMainThread } from 'node:worker_threads'

// Most worker threads of tests run JavaScript.
if (isMainThread) await registerTypeScript()

export async function registerTypeScript() {
  registerHooks(await import('./typescript-hooks.js'))
}
