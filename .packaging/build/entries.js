// What the build bundles. Each name becomes one file in dist/, and one file of the npm package.

/**
 * Our modules that are started as a thread or process, or loaded by `import()` only on nodes that need
 * them. Each bundle has its own copy of all that it imports, so two bundles share neither module state nor
 * classes (`instanceof`).
 */
export const entries = [
  'core/cli/cli',
  'core/cli/node-commands',
  'core/cluster-node/broker-worker',
  'core/cluster-node/commands',
  'core/feed/disk-stall-worker',
  'core/replica/replicated-storage',
  'core/store/files/sync-worker',
  'core/store/metadata/metadata-worker',
  'core/store/streams/stream-reader-worker',
  'core/store/wal/log-worker',
  'core/supervisor/bridge-worker',
  'gateways/embedded/index',
  'gateways/http/definitions/reader-worker',
  'gateways/http/index',
  'gateways/http-worker',
  'gateways/links-worker',
  'gateways/login/backend-chain',
  'gateways/login/login-worker',
]

/**
 * Threads that the start of a node waits for. Node.js loads the first file of a thread without our code cache, so
 * that file only loads a second one, NAME.code.cjs.
 */
export const earlyThreads = [
  'core/store/metadata/metadata-worker',
  'core/store/wal/log-worker',
  'core/cluster-node/broker-worker',
  'gateways/http-worker',
  'gateways/links-worker',
]

/**
 * Entries in which each `import()` loads a file of its own. The broker for tests has no code cache, and
 * parsing the protocols that a test does not use would take a third of its start.
 */
export const splitEntries = ['gateways/embedded/index']

/** Entries that have nearly all their code in common, by the name of the bundle that they share. */
export const sharedBundles = {
  'core/shard/shard-bundle': ['core/shard/local-shard', 'core/shard/worker'],
  'gateways/protocols-bundle': ['gateways/process', 'gateways/worker'],
}

/** What users import. Beside the bundle NAME.cjs, each gets NAME.mjs and NAME.d.ts for `exports`. */
export const publicModules = ['core/embedded/index']

/**
 * Packages that get a bundle of their own in dist/libraries/, because they are loaded by `import()`, or because
 * they are large. Only these bundles are minified. Other `devDependencies` become part of the bundles that import them.
 */
export const libraries = ['fastify', 'mqtt-packet', 'msgpackr/pack', 'pino', 're2js', 'ws', 'yaml']
