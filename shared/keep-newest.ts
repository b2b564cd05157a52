/**
 * Removes the entries that were added first, so that at least `count` are left. It waits until there are `slack`
 * more, since V8 walks over all deleted entries to find the oldest one.
 */
export function keepNewest<K>(
  entries: Map<K, unknown> | Set<K>,
  count: number,
  slack: number = count / 4,
): void {
  if (entries.size <= count + slack) return
  for (const key of entries.keys()) {
    if (entries.size <= count) return
    entries.delete(key)
  }
}
