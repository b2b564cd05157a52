// The size of this process, with the other processes of a cluster node. Linux tells it by a file, which cannot be
// opened during a flood of connections.

import { childBytes } from '../bus/child-bytes.ts'

/** `readFileSync` of `node:fs`, which this folder does not import. */
export type ReadFile = (path: string, encoding: 'latin1') => string

let last = 0

/** The resident set without the page cache in it. While no file descriptor is left, this is the last known size. */
export function residentBytes(read: ReadFile): number {
  try {
    last = process.memoryUsage.rss() - cachedBytes(read)
  } catch {
    // The next call may find a free descriptor.
  }
  return last + childBytes()
}

/**
 * The code of Node.js is in the resident set, and each retained message that was ever read, since LMDB maps its files.
 * The system takes those pages back when it needs them, but not before, so they would keep a memory alarm on.
 */
function cachedBytes(read: ReadFile): number {
  if (process.platform !== 'linux') return 0
  const kibibytes = /^RssFile:\s+(\d+)/m.exec(read('/proc/self/status', 'latin1'))?.[1] ?? 0
  return Number(kibibytes) * 1024
}
