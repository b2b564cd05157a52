// Finds the files that RabbitMQ reads besides its configuration: rabbitmq-env.conf and enabled_plugins.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

export interface RabbitFile {
  readonly path: string
  /** Its lines end with `\n`. */
  readonly text: string
}

/** Reads the file that a variable has `named`, or else the first of that `name` in the `folders`. */
export function readRabbitFile(
  name: string,
  named: string | undefined,
  folders: readonly string[],
  problems: string[],
  warnings: string[],
): RabbitFile | undefined {
  const path =
    named || folders.find((folder) => isTrusted(folder, name, warnings))?.concat(`/${name}`)
  if (path === undefined) return undefined
  try {
    const text = new TextDecoder().decode(readFileSync(path)).replaceAll(/\r\n?/g, '\n')
    if (!text.includes('\0')) return { path, text }
    problems.push(`${path}: cannot be read: save it as UTF-8`)
  } catch (error) {
    // RabbitMQ takes a missing file for an empty one, and so enables no plugin.
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') warnings.push(`${path} does not exist, and counts as empty`)
    else problems.push(`${path}: cannot be read: ${code === 'EISDIR' ? 'is a folder' : code}`)
  }
  return { path, text: '' }
}

function isTrusted(folder: string, name: string, warnings: string[]): boolean {
  const path = join(folder, name)
  // Docker makes a folder in place of a missing file that it is told to mount.
  if (!existsSync(path) || statSync(path).isDirectory()) return false
  // In /tmp, anybody could have put it there, and with it a password of their own.
  const isShared = process.platform !== 'win32' && (statSync(folder).mode & 0o002) !== 0
  if (!isShared || [0, process.getuid?.()].includes(statSync(path).uid)) return true
  warnings.push(
    `${path} is ignored, since it belongs to another user and everybody may write there`,
  )
  return false
}
