import { fileURLToPath } from 'node:url'
import type { ViteUserConfig } from 'vitest/config'

const registerTypeScript = new URL('support/register-typescript.js', import.meta.url).href
// The global set-up runs in this process.
await import(registerTypeScript)
const { sourcePosition } = await import(new URL('typescript-hooks.js', registerTypeScript).href)
const importedByNode = /^(?!.*node_modules).*(?<!\.test)\.ts$/

// With this variable, each of the hundreds of processes that tests start would first parse all root
// certificates, which takes longer than the start of Node.js itself. Tests bring their own certificates.
delete process.env['NODE_EXTRA_CA_CERTS']

/** All cores are busy during a run, so V8's background threads only take time from other tests. */
const lessBackgroundWork = [
  '--single-threaded-gc',
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
  // Functions are optimized later. Newer versions of Node.js do not have this option.
  ...(process.version.startsWith('v20.') ? ['--interrupt-budget=1000000'] : []),
]

const measured = ['test/bench/micro/**/*.test.ts']
const simulated = ['test/{core/store,shared,sim}/**/*.test.ts']

// The top level of the repository is fixed, so the configuration lives beside the tests.
const config: ViteUserConfig = {
  root: fileURLToPath(new URL('..', import.meta.url)),
  test: {
    // These end what hangs: brokers and clients share the machine with other tests, and more.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // Many files wait for a broker's timers: four at a time even on two cores.
    maxWorkers: 4,
    reporters: ['default'],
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
          exclude: [...measured, ...simulated],
          globalSetup: ['test/support/broker-pool.ts', 'test/support/browser-pool.ts'],
          // A process for each file costs 0.3 s of CPU, and no file changes anything of the process.
          isolate: false,
          execArgv: [...lessBackgroundWork, '--expose-gc'],
          setupFiles: ['test/support/collect-arenas.js'],
        },
      },
      // These allocate large buffers, which causes many full garbage collections. In processes that have not
      // loaded any client library, each collection has a small heap to go through.
      {
        extends: true,
        test: {
          name: 'simulated',
          include: simulated,
          isolate: false,
          execArgv: lessBackgroundWork,
        },
      },
      // What code allocates depends on what the process has run before.
      { extends: true, test: { name: 'measured', include: measured } },
    ],
  },
}

export default config
