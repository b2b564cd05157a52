// Usage: node .packaging/prepare-bundles.js compress|precompile DIST
// An installed broker may not write its own code cache. The Debian package gets one from here. The container
// image has no room for it beside Node.js, and has its bundles compressed instead.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, resolve } from 'node:path'
import { brotliCompressSync } from 'node:zlib'
import { loadExpression, loader } from '../.ci/code-cache.js'

const [action, dist] = process.argv.slice(2)
const { precompile } = createRequire(import.meta.url)(resolve(dist, loader))
const blockBytes = 4096

for (const path of readdirSync(dist, { recursive: true })) {
  if (!path.endsWith('.cjs') || path === loader) continue
  const file = resolve(dist, path)
  const code = readFileSync(file)
  if (action === 'precompile') precompile(path, true)
  else if (code.length > blockBytes) {
    // The highest quality takes half a minute in all, and saves 0.2 MB.
    writeFileSync(`${file}.br`, brotliCompressSync(code))
    // `import` would take `module.exports = require(...)` for a re-export of the loader.
    writeFileSync(
      file,
      `const bundle = ${loadExpression(dirname(path), `${path}.br`)}\nmodule.exports = bundle\n`,
    )
  }
}
