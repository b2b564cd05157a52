// A lock that the file system keeps. It ends with its process, however that ends, and on a network file system it
// holds against other machines too. Node.js has no call for it, but SQLite takes one on every system. So the file is
// opened as a database, to which nothing is ever written.

import { accessSync, chmodSync, constants, existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, sep } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'

export type FileLock =
  | { readonly kind: 'locked'; readonly release: () => void }
  | { readonly kind: 'busy' }
  | { readonly kind: 'unsupported'; readonly reason: string }

/** SQLite locks in steps, so two that start at once could otherwise both give up. */
const contentionMs = 50
const sqliteBusy = 5
const sqliteIoError = 10

/** The garbage collector would close them. */
const held: Set<DatabaseSync> = new Set()

/** The file stays afterwards. If it were removed, two processes could each lock one of that name. */
export function lockFile(path: string): FileLock {
  accessSync(dirname(path), constants.W_OK)
  const mounts = existsSync(mountTable) ? readFileSync(mountTable, 'utf8') : ''
  const option = localLockOption(mounts, realpathSync(dirname(path)))
  if (option !== undefined) return { kind: 'unsupported', reason: `it is mounted with ${option}` }
  const isNew = !existsSync(path)
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite')
  const db = new DatabaseSync(path, { timeout: contentionMs })
  try {
    db.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
  } catch (error) {
    db.close()
    const { errcode = 0, message } = error as Error & { readonly errcode?: number }
    if ((errcode & 255) === sqliteBusy) return { kind: 'busy' }
    if ((errcode & 255) === sqliteIoError) return { kind: 'unsupported', reason: message }
    throw error
  }
  if (isNew) shareWithAllUsers(path)
  held.add(db)
  return { kind: 'locked', release: () => void (held.delete(db) && db.close()) }
}

/** A command that root has run must not keep the broker's user out. The folder still keeps all others out. */
function shareWithAllUsers(path: string): void {
  try {
    chmodSync(path, 0o666)
  } catch {
    // The file system has no modes.
  }
}

const mountTable = '/proc/self/mounts'

/** The option of the mount with `folder` by which other machines do not see its locks. `mounts` is as in fstab. */
export function localLockOption(mounts: string, folder: string): string | undefined {
  let [longest, options] = ['', '']
  for (const line of mounts.split('\n')) {
    const [, escaped = '', , found = ''] = line.split(' ')
    const point = escaped.replace(/\\([0-7]{3})/g, (_, code: string) =>
      String.fromCharCode(Number.parseInt(code, 8)),
    )
    const isAbove = (folder + sep).startsWith(point.endsWith(sep) ? point : point + sep)
    if (isAbove && point.length >= longest.length) [longest, options] = [point, found]
  }
  return options.split(',').find((each) => /^(nolock|nobrl|local_lock=(all|posix))$/.test(each))
}
