// Node.js imports this before anything else in each process that runs tests.

import { register } from 'node:module'

register('./typescript-hooks.js', import.meta.url)
