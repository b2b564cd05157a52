// Clients choose the keys of our hash tables. If they could compute the hashes, they could send thousands of keys
// with the same one, and each look-up would pass over all of them.

import { randomInt } from 'node:crypto'

/** Each thread has its own, so a hash that begins with it must be neither stored nor sent. */
export const hashSeed: number = randomInt(2 ** 30)
