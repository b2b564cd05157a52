/**
 * Removes the entries that were added first, so that at least `count` are left. It waits until there are a quarter
 * more, since V8 walks over all deleted entries to find the oldest one.
 */
export function keepNewest<K>(entries: Map<K, unknown> | Set<K>, count: number): void {
  if (entries.size <= count * 1.25) return
  for (const key of entries.keys()) {
    if (entries.size <= count) return
    entries.delete(key)
  }
}
