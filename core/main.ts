#!/usr/bin/env node
// The `warren` command. It stays tiny, so that an old Node gets a clear answer before newer syntax
// is loaded, and so that no command loads what it does not need.

import type { EarlyThread } from './node/supervisor/thread.ts'

const isBuilt = !import.meta.url.endsWith('.ts')
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
if (major < 26 || (major === 26 && minor < 9)) {
  process.stderr.write(`warren: needs Node.js 26.9 or newer, this is ${process.versions.node}\n`)
  process.exitCode = 1
} else {
  if (isBuilt) useCompileCache()
  const isStart = process.argv[2] === 'start'
  // Until the broker reloads on them, the first would end it, and the second would open Node's debugger.
  if (isStart) for (const signal of ['SIGHUP', 'SIGUSR1']) process.on(signal, () => {})
  // Streams are synced in the thread pool, which has four threads by default.
  if (isStart) process.env['UV_THREADPOOL_SIZE'] ??= '16'
  const early = isStart ? startGatewayThread() : undefined
  const { runCli } = await import('./cli/cli.ts')
  await runCli(process.argv, async () => {
    const { runNodeCommand } = await import('./cli/node-commands.ts')
    return { runNodeCommand: (args) => runNodeCommand(args, early) }
  })
}

/**
 * Has Node.js keep compiled code for the next start, unless NODE_COMPILE_CACHE has done so. Whoever can write the cache
 * decides what runs, so it lies beside the code, and not in the shared folder that Node.js would choose.
 */
function useCompileCache(): void {
  if (process.env['NODE_COMPILE_CACHE']) return
  const { mkdirSync, statSync } = process.getBuiltinModule('node:fs')
  const { join } = process.getBuiltinModule('node:path')
  const directory = join(import.meta.dirname, '../compile-cache')
  try {
    // Files that root leaves in a user's folder could not be deleted by that user.
    if (statSync(import.meta.dirname).uid !== (process.getuid?.() ?? 0)) return
    mkdirSync(directory, { recursive: true, mode: 0o700 })
  } catch {
    // On a full or read-only disk, every start compiles its code.
    return
  }
  process.getBuiltinModule('node:module').enableCompileCache(directory)
  // Threads and child processes take it from here.
  process.env['NODE_COMPILE_CACHE'] = directory
}

/** It loads its code on another processor, while this thread loads its own and reads the configuration. */
function startGatewayThread(): EarlyThread {
  const { Worker } = process.getBuiltinModule('node:worker_threads')
  const ending = isBuilt ? '.cjs' : '.ts'
  const url = new URL(`../gateways/worker${ending}`, import.meta.url)
  // This is heapLimits of supervisor/memory-plan.ts, which is not loaded yet.
  const machine = process.getBuiltinModule('node:os').totalmem()
  const mebibytes = Math.min(machine, process.constrainedMemory() || machine) / 2 ** 20
  const resourceLimits = {
    maxOldGenerationSizeMb: 0.75 * mebibytes,
    maxYoungGenerationSizeMb: Math.min(48, (3 * mebibytes) / 256),
  }
  // If it fails, the supervisor starts another one, and reports why that fails too.
  const worker = new Worker(url, { name: 'gateway', resourceLimits }).on('error', () => {})
  worker.unref()
  return { url, worker, resourceLimits }
}
