// The size of this process. Linux tells it by a file, which cannot be opened during a flood of connections.

let last = 0

/** While no file descriptor is left, this is the last size that was known. */
export function residentBytes(): number {
  try {
    last = process.memoryUsage.rss()
  } catch {
    // The next call may find a free descriptor.
  }
  return last
}
