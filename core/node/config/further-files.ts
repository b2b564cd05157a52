// Finds the files that are read after the configuration file: those of `conf.d`, or of a variable.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'

export interface FurtherFiles {
  /** The folder that was searched. */
  readonly folder?: string
  /** In the order of their names. */
  readonly paths: readonly string[]
  readonly warning?: string
  readonly problem?: string
}

/** `named` is a folder, or a path with wildcards in its last part. It replaces `conf.d`. */
export function findFurtherFiles(
  file: string | undefined,
  named: string | undefined,
): FurtherFiles {
  if (named !== undefined) return findNamed(named)
  if (file === undefined) return { paths: [] }
  const folder = join(dirname(file), 'conf.d')
  if (!existsSync(folder)) return { paths: [] }
  // Beside a file in /tmp, anybody could add settings, and with them an administrator.
  if (process.platform !== 'win32' && (statSync(dirname(file)).mode & 0o002) !== 0) {
    const warning = `${folder} is ignored, since every user may have created it (WARREN_CONFIG_FILES can name it)`
    return { paths: [], warning }
  }
  return search(folder, '*.conf')
}

export function findNamed(named: string): FurtherFiles {
  if (isFolder(named)) return search(named, '*')
  const folder = dirname(named)
  if (/[*?]/.test(folder) || /[[{]/.test(named))
    return { paths: [], problem: `${named}: only * and ? in the name of the file are supported` }
  const found = search(folder, basename(named))
  if (found.paths.length > 0 || (/[*?]/.test(named) && isFolder(folder))) return found
  return { ...found, warning: `${named} is ignored, since it does not exist` }
}

function search(folder: string, wildcard: string): FurtherFiles {
  const source = wildcard
    .replaceAll(/[.+^$()|\\]/g, '\\$&')
    .replaceAll('?', '.')
    .replaceAll('*', '.*')
  // Editors and Kubernetes keep hidden files beside the real ones.
  const pattern = new RegExp(`^${wildcard.startsWith('.') ? '' : '(?!\\.)'}${source}$`)
  try {
    const names = readdirSync(folder).filter((name) => pattern.test(name))
    const paths = names.sort().map((name) => join(folder, name))
    return { folder, paths: paths.filter((path) => !isFolder(path)) }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return {
      paths: [],
      ...(code !== 'ENOENT' && { problem: `${folder}: cannot be read: ${code}` }),
    }
  }
}

function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory()
}
