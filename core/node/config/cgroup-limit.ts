// The memory limit of this process's control group and of those above it, such as a systemd slice or a pod.
// `process.constrainedMemory` reads only the innermost one.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** `Infinity` if there is none. Tests give another `root` than that of the file system. */
export function cgroupLimitBytes(root = '/'): number {
  const groups = read(join(root, 'proc/self/cgroup'))
  const mount = join(root, 'sys/fs/cgroup')
  const version1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m.exec(groups)?.[1]
  if (version1 !== undefined)
    return lowestLimit(join(mount, 'memory'), version1, ['memory.limit_in_bytes'])
  return lowestLimit(mount, /^0::(.*)$/m.exec(groups)?.[1] ?? '', ['memory.max', 'memory.high'])
}

/** A container may see only its own group, at `mount`, although `group` is its path on the host. */
function lowestLimit(mount: string, group: string, files: readonly string[]): number {
  const names = group.split('/')
  const folders = names.map((_, depth) => join(mount, ...names.slice(0, depth + 1)))
  const texts = folders.flatMap((folder) => files.map((file) => read(join(folder, file))))
  return Math.min(...texts.map(Number).filter((bytes) => bytes > 0))
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
