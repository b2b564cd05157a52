// A file that behaves as on a stalled disk, without root.

import { execFileSync } from 'node:child_process'
import { renameSync, rmSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { onTestFinished } from 'vitest'

/** Whoever opens the file for writing hangs, since it becomes a pipe without a reader. Returns what ends that. */
export function stallWrites(path: string): () => Promise<void> {
  execFileSync('mkfifo', [`${path}.pipe`])
  renameSync(`${path}.pipe`, path)
  return async () => {
    const pipe = await open(path, 'r+')
    onTestFinished(() => pipe.close())
    rmSync(path)
  }
}
