// Root may write files for a broker that runs as another user, who then has to own them.

import { lchownSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** If this process is root's, gives `top` and all in it to the owner of `folder`. */
export function giveToOwnerOf(folder: string, top: string): void {
  if (process.getuid?.() !== 0) return
  const { gid, uid } = statSync(folder)
  const below = statSync(top).isDirectory()
    ? readdirSync(top, { recursive: true, encoding: 'utf8' })
    : []
  for (const path of [...below, '']) lchownSync(join(top, path), uid, gid)
}
