import { existsSync, statfsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { ViteUserConfig } from 'vitest/config'
import type { Reporter } from 'vitest/node'
import { isNightly } from './support/nightly.ts'
import { BrokersFirst } from './support/sequencer.ts'
import { missingTools } from './support/tools.ts'
import { lessBackgroundWork } from './support/v8-flags.ts'
import { PATIENCE_MS } from './support/wait.ts'

const registerTypeScript = new URL('support/register-typescript.js', import.meta.url).href
// The global set-up runs in this process.
await import(registerTypeScript)
const { sourcePosition } = await import(new URL('typescript-hooks.js', registerTypeScript).href)
const importedByNode = /^(?!.*node_modules).*(?<!\.test)\.ts$/

// With this variable, each of the hundreds of processes that tests start would first parse all root
// certificates, which takes longer than the start of Node.js itself. Tests bring their own certificates.
delete process.env['NODE_EXTRA_CA_CERTS']
// A RabbitMQ on this machine has files in /etc/rabbitmq, and perhaps variables, that `warren start` would follow.
process.env['SYS_PREFIX'] = '/nonexistent'
for (const name of Object.keys(process.env))
  if (name.startsWith('RABBITMQ_')) delete process.env[name]
// Brokers warn of variables that are no settings, and some tests compare all that a broker prints.
// The nightly tests of links find their RabbitMQ by one of these.
if (!isNightly) {
  for (const name of Object.keys(process.env))
    if (name.startsWith('WARREN_BENCH_')) delete process.env[name]
}

const v8Flags = [...lessBackgroundWork, '--min-semi-space-size=32', '--max-semi-space-size=32']

/** Tests that run the store step by step cannot tell a disk from memory, but would wait for each sync. */
function temporaryFilesInMemory(): Record<string, string> {
  if (!existsSync('/dev/shm')) return {}
  const { bavail, bsize } = statfsSync('/dev/shm')
  return bavail * bsize > 4 * 2 ** 30 ? { TMPDIR: '/dev/shm' } : {}
}

const measured = ['test/bench/micro/**/*.test.ts']
const simulated = ['test/{core/store,shared,sim}/**/*.test.ts']
const longSimulated = ['test/{core/store,shared,sim}/**/*.long.test.ts']
/** The folder says whether a file is long, unless its name ends in `.quick.test.ts` or `.long.test.ts`. */
const long = [
  'test/{attack,cluster,crash,durability,fuzz,links,page,soak,supervisor}/**/!(*.quick).test.ts',
  'test/**/*.long.test.ts',
]

const quickClusters = ['test/cluster/*.quick.test.ts']
const longClusters = ['test/cluster/!(*.quick).test.ts', 'test/links/cluster.test.ts']

const sharedProcesses = {
  // A process for each file costs 0.3 s of CPU, and no file changes anything of the process.
  isolate: false,
  execArgv: [...v8Flags, '--expose-gc'],
  setupFiles: ['test/support/collect-arenas.js'],
  globalSetup: ['test/support/broker-pool.ts', 'test/support/browser-pool.ts'],
}

// A cluster is nine processes or more, which take a node for dead if it gets no processor. So they run after all others.
const afterOthers = { ...sharedProcesses, maxWorkers: 2, sequence: { groupOrder: 1 } }

// Simulations allocate large buffers, which causes many full garbage collections. In processes that have not
// loaded any client library, each collection has a small heap to go through.
const smallHeaps = { isolate: false, execArgv: v8Flags, env: temporaryFilesInMemory() }

const reasonsForSkips: Reporter = {
  onTestRunEnd(files) {
    if (files.every(({ children }) => children.allTests('skipped').next().done)) return
    for (const sentence of missingTools()) console.log(`Skipped: ${sentence}`)
  },
}

// The top level of the repository is fixed, so the configuration lives beside the tests.
const config: ViteUserConfig = {
  root: fileURLToPath(new URL('..', import.meta.url)),
  test: {
    // These end what hangs, and no test has a limit of its own: one that fits a quiet machine fails on a busy one.
    testTimeout: isNightly ? 7_200_000 : 600_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: PATIENCE_MS } },
    // Many files wait for a broker's timers: five at a time even on two cores. A cluster is nine processes.
    maxWorkers: process.env['WARREN_TEST_CLUSTER'] === undefined ? 5 : 2,
    sequence: { sequencer: BrokersFirst },
    setupFiles: ['test/support/seed-properties.ts'],
    reporters: ['default', reasonsForSkips],
    // Node.js imports all but the test files itself: support/typescript-hooks.js says why.
    server: { deps: { external: [importedByNode] } },
    execArgv: ['--import', registerTypeScript],
    onStackTrace: (_, frame) => {
      if (importedByNode.test(frame.file)) Object.assign(frame, sourcePosition(frame))
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'tests',
          include: ['test/**/*.test.ts'],
          exclude: [...long, ...measured, ...simulated, ...quickClusters],
          ...sharedProcesses,
        },
      },
      {
        extends: true,
        test: {
          name: 'long',
          include: long,
          exclude: [...simulated, ...longClusters],
          ...sharedProcesses,
        },
      },
      { extends: true, test: { name: 'clusters', include: quickClusters, ...afterOthers } },
      { extends: true, test: { name: 'long-clusters', include: longClusters, ...afterOthers } },
      {
        extends: true,
        test: { name: 'simulated', include: simulated, exclude: long, ...smallHeaps },
      },
      { extends: true, test: { name: 'long-simulated', include: longSimulated, ...smallHeaps } },
      // What code allocates depends on what the process has run before. It also depends on what V8 inlines,
      // which differs from run to run, so the tests measure the worst case: nothing is inlined.
      {
        extends: true,
        test: {
          name: 'measured',
          include: measured,
          execArgv: ['--no-turbo-inlining', '--no-concurrent-recompilation'],
        },
      },
    ],
  },
}

export default config
