// Starts a gateway as a process of its own (gateways/process.ts).

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { Socket } from 'node:net'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { assert } from '../../../shared/assert.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { writeError } from '../logging/log-output.ts'
import { heapLimits } from './memory-plan.ts'

/** `socket` carries its bridge. */
export function spawnGateway(
  config: Config,
  env: NodeJS.ProcessEnv,
): { child: ChildProcess; socket: Socket } {
  const entry = new URL(`../../../gateways/process${extname(import.meta.url)}`, import.meta.url)
  // A young generation counts as three semi-spaces.
  const heapFlag = `--max-semi-space-size=${Math.ceil(heapLimits(config).maxYoungGenerationSizeMb / 3)}`
  // 'pipe' makes a pair of Unix sockets. They have no path that others could open, and they are closed
  // when either process ends.
  const child = spawn(process.execPath, [heapFlag, fileURLToPath(entry)], {
    env,
    // A descriptor that a child inherits becomes blocking for this process too (see line-queue.ts).
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
  })
  if (child.stdio === undefined) {
    // Node.js reports this by an event too, which would end the process if nobody listened.
    child.on('error', () => {})
    throw new Error('no file descriptors are left to start a gateway')
  }
  child.stderr?.setEncoding('utf8').on('data', writeError)
  const socket = child.stdio[3]
  assert(socket instanceof Socket, 'the fourth descriptor is a socket pair')
  return { child, socket }
}
