// Changes a key-value store in a test, which has no queue of requests in front of it.

import type { KeyValueStore } from '../../../../core/store/metadata/key-value-store.ts'

/** Returns when the changes of `work` are on disk and replicated. */
export function commit<T>(store: KeyValueStore, work: () => T): T {
  const result = store.transact(work)
  store.replicate()
  return result
}
