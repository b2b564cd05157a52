// Lets the build skip a step whose input files have not changed since it last ran.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { brotliCompressSync } from 'node:zlib'

export const root = fileURLToPath(new URL('../..', import.meta.url))
export const dist = join(root, 'dist')

/** A change of the build scripts or of a dependency makes every step run again. */
const commonInputs = [
  join(root, 'package-lock.json'),
  ...readdirSync(import.meta.dirname).map((name) => join(import.meta.dirname, name)),
]

/**
 * Runs `build` unless the file `output` in dist/ is up to date. `build` returns the paths of the files and
 * folders that it has read, and so does this.
 */
export async function buildIfChanged(output, build) {
  const record = join(dist, 'inputs', `${output}.json`)
  if (existsSync(record)) {
    const { inputs, fingerprint } = JSON.parse(readFileSync(record, 'utf8'))
    if (fingerprint === fingerprintOf(output, inputs)) return inputs
  }
  const inputs = await build()
  writeFile(record, JSON.stringify({ inputs, fingerprint: fingerprintOf(output, inputs) }))
  return inputs
}

/** Leaves a file alone that has this content already, so that what is built from it stays up to date. */
export function writeFile(path, content) {
  if (existsSync(path) && readFileSync(path).equals(Buffer.from(content))) return
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
}

/** Writes a static site, as gateways/http/static-site.ts reads it. */
export function writeArchive(path, files) {
  writeFile(join(dist, path), brotliCompressSync(JSON.stringify(files)))
}

function fingerprintOf(output, inputs) {
  const hash = createHash('sha256').update(process.version)
  for (const path of [join(dist, output), ...commonInputs, ...inputs]) {
    const stat = statSync(path, { throwIfNoEntry: false })
    hash.update(`${stat?.mtimeMs} ${stat?.size}\n`)
  }
  return hash.update(root).digest('hex')
}
