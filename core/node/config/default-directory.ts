// Where the data directory is if no setting names one.

import { existsSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'

/** The default of release 7094209, relative to the working directory. */
const localDirectory = 'warren-data'

/** Returns the folder in which the operating system expects a user's programs to keep their state. */
export function defaultDataDirectory(
  env: Readonly<Record<string, string | undefined>>,
  platform: NodeJS.Platform,
  exists: (path: string) => boolean = existsSync,
): string {
  // Starting with an empty directory instead would look as if all messages were lost.
  if (['node.json', 'metadata'].some((name) => exists(join(localDirectory, name))))
    return localDirectory
  const { XDG_STATE_HOME: state = '', LOCALAPPDATA: appData, HOME: home } = env
  // The XDG specification says to ignore relative paths.
  if (isAbsolute(state)) return join(state, 'warren')
  if (platform === 'win32' && appData) return join(appData, 'warren')
  // Only services run without a home directory.
  if (!home) return '/var/lib/warren'
  return join(
    home,
    platform === 'darwin' ? 'Library/Application Support' : '.local/state',
    'warren',
  )
}
