// A node that has found changes missing on its leader does not start again. A later leader may not reveal the loss
// any more (core/cluster/rules/epoch-ends.ts), and a service manager would go on starting the node until then.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const markIn = (dataDir: string): string => join(dataDir, 'diverged')

/** Returns what the operator has to know. */
export function markDiverged(dataDir: string, leader: string): string {
  const text = `the leader ${leader} lacks confirmed changes that this node has, probably because a node was started from an old copy of its disk: save them with \`warren backup\` on this node, then empty its data directory and start it again`
  try {
    writeFileSync(markIn(dataDir), text, { mode: 0o600, flush: true })
  } catch {
    // The node has to end with that text also on a full disk.
  }
  return text
}

export function refuseIfDiverged(dataDir: string): void {
  const mark = markIn(dataDir)
  if (existsSync(mark)) throw new Error(`${mark}: ${readFileSync(mark, 'utf8')}`)
}
