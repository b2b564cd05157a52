// What the build bundles. Each name becomes the file NAME.cjs in dist/.

/**
 * Our modules that are started as a thread or process, or loaded by `import()` only on nodes that need
 * them. Each bundle has its own copy of all that it imports, so two bundles share neither module state nor
 * classes (`instanceof`).
 */
export const entries = [
  'core/cli/cli',
  'core/cli/node-commands',
  'core/cluster/node/backup-process',
  'core/cluster/node/broker-worker',
  'core/cluster/node/commands',
  'core/cluster/nats/disk-stall-worker',
  'core/cluster/replica/replicated-storage',
  'core/shard/local-shard',
  'core/shard/worker',
  'core/store/files/sync-worker',
  'core/store/metadata/metadata-worker',
  'core/store/streams/stream-reader-worker',
  'core/store/wal/log-worker',
  'core/node/supervisor/bridge-worker',
  'gateways/embedded/index',
  'gateways/http/definitions/reader-worker',
  'gateways/http/index',
  'gateways/http-worker',
  'gateways/links-worker',
  'gateways/login/backend-chain',
  'gateways/login/login-worker',
  'gateways/process',
  'gateways/worker',
]

/**
 * Entries in which each `import()` loads a file of its own. The broker for tests has no compile cache, and
 * parsing the protocols that a test does not use would take a third of its start.
 */
export const splitEntries = ['gateways/embedded/index']

/** What users import. Beside the bundle NAME.cjs, each gets NAME.mjs and NAME.d.ts for `exports`. */
export const publicModules = ['core/embedded/index']
