// Writes bundles so that load-bundle.cjs finds a code cache for them at the first start already.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, posix } from 'node:path'
import { dist, root, writeFile } from './build-cache.js'

export const loader = 'shared/load-bundle.cjs'

export function copyLoader() {
  writeFile(join(dist, loader), readFileSync(join(root, '.ci/load-bundle.cjs')))
}

/** The code with which a file in `folder` loads the bundle at `path`. Both are relative to dist/. */
export function loadExpression(folder, path, require = 'require') {
  return `${require}('${posix.relative(folder, loader)}').load('${path}')`
}

export function writeBundle(path, code) {
  // With a single character beyond Latin-1, V8 would keep the whole source with two bytes for each.
  const ascii = code.replaceAll(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
  writeFile(join(dist, path), ascii)
  createRequire(import.meta.url)(join(dist, loader)).precompile(path, false)
}
