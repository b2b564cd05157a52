// Node.js imports this before anything else in each process that runs tests.

import { register } from 'node:module'
import { isMainThread } from 'node:worker_threads'

// Worker threads of tests run JavaScript, and each would start another thread for the hooks.
if (isMainThread) register('./typescript-hooks.js', import.meta.url)
