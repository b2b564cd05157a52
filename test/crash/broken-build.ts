// A build of the program with a mistake in it, to see whether the harness finds it.

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const dist = join(dirname(fileURLToPath(new URL('../../dist/core/main.js', import.meta.url))), '..')

interface Build {
  readonly main: string
  readonly remove: () => void
}

/** Copies what was built and makes its log confirm what it has written, and sync then. */
export function brokenBuild(): Build {
  return changedBuild(
    'core/store/wal/log-worker',
    /this\.wal\?\.sync\(\);(\s+this\.parts\.streams\.commit\(\))/,
    'this.ring.release(); this.parts.durable.advance(this.ring.releasedPosition());' +
      'this.parts.shardBell.ring(); this.wal?.sync();$1',
  )
}

/** Copies what was built, with a change in one bundle. */
export function changedBuild(bundle: string, pattern: RegExp, replacement: string): Build {
  const file = `${bundle}.cjs`
  const right = readFileSync(join(dist, file), 'utf8')
  const wrong = right.replace(pattern, replacement)
  if (wrong === right) throw new Error(`${file} is not as this test knows it`)
  // Beside the right one, so that it finds the same packages.
  const folder = mkdtempSync(join(dist, 'broken-'))
  for (const part of ['core', 'gateways', 'shared']) {
    cpSync(join(dist, part), join(folder, part), { recursive: true })
  }
  writeFileSync(join(folder, file), wrong)
  return {
    main: join(folder, 'core/main.js'),
    remove: () => rmSync(folder, { recursive: true, force: true }),
  }
}
