// Loads the bundles in dist/ with V8's code cache. The build copies this file to dist/shared/.
//
// A cache fits only one version of Node.js, so the npm package cannot bring it. It is written to dist/code-cache/
// shortly after the first start, when it also has the functions that a start calls. (The compile cache of Node.js
// lacks those.) It lies beside the code because it has to be trusted as much as the code.

const fs = require('node:fs')
const { createRequire } = require('node:module')
const { dirname, join, relative, resolve, sep } = require('node:path')
const { Script } = require('node:vm')
const { brotliDecompressSync, crc32 } = require('node:zlib')

const dist = dirname(__dirname)
const warmUpMs = 2000
/** A cache file has a checksum, a byte that says whether the file is final, and V8's data, which it wants aligned. */
const finalAt = 4
const dataAt = 8
/** V8's data begins with its version and a hash of its flags. */
const versionAndFlagsBytes = 16

/**
 * These get all their functions compiled ahead. No start could complete their caches: the threads of shards and logs
 * may never run a timer, and the code of a takeover is first called when clients are already waiting.
 */
const eagerBundles = /^core\/(cluster-node|shard|store)\//

const modules = new Map([[__filename, module]])

/** Like `require` for the bundle at `path`, which is absolute or relative to dist/. */
exports.load = function load(path) {
  const filename = resolve(dist, path)
  if (modules.has(filename)) return modules.get(filename).exports
  const { script, isFinal, save } = compile(filename)
  if (!isFinal) setTimeout(save, warmUpMs, true).unref()

  const folder = dirname(filename)
  const nodeRequire = createRequire(filename)
  const bundleRequire = (id) => (id.endsWith('.cjs') ? load(resolve(folder, id)) : nodeRequire(id))
  const bundle = { exports: {} }
  modules.set(filename, bundle)
  try {
    const run = script.runInThisContext()
    run(bundle.exports, Object.assign(bundleRequire, nodeRequire), bundle, filename, folder)
  } catch (error) {
    modules.delete(filename)
    throw error
  }
  return bundle.exports
}

/** Writes a cache without running the bundle. Unless it `isFinal`, the first start may replace it with a better one. */
exports.precompile = (path, isFinal) => {
  if (eagerBundles.test(path)) compile(resolve(dist, path), compileEagerly).save(true)
  else compile(resolve(dist, path)).save(isFinal)
}

/** The flag holds for all threads of the process, so a running broker must not do this. */
function compileEagerly(code, { filename }) {
  const { setFlagsFromString } = require('node:v8')
  setFlagsFromString('--no-lazy')
  try {
    return new Script(code, { filename })
  } finally {
    setFlagsFromString('--lazy')
  }
}

function compile(filename, createScript = (code, options) => new Script(code, options)) {
  const stored = fs.readFileSync(filename)
  // The container image has its bundles compressed.
  const source = filename.endsWith('.br') ? brotliDecompressSync(stored) : stored
  const sourceSum = crc32(stored)
  const cache = readCache(cachePathOf(filename), sourceSum)
  const script = createScript(
    `(function (exports, require, module, __filename, __dirname) {${source}\n})`,
    { filename, cachedData: cache?.subarray(dataAt) },
  )
  return {
    script,
    isFinal: cache?.[finalAt] === 1 && !script.cachedDataRejected,
    save: (isFinal) => writeCache(cachePathOf(filename), sourceSum, script, isFinal),
  }
}

/**
 * V8 rejects a cache that was made with other flags, so each set of them has its own folder. V8 is asked each time,
 * since a busy broker changes a flag while it runs (see shared/garbage.ts).
 */
function cachePathOf(filename) {
  const flags = crc32(new Script('').createCachedData().subarray(0, versionAndFlagsBytes))
  const name = relative(dist, filename).replaceAll(sep, '-').replace(/\w+$/, 'bin')
  return join(dist, 'code-cache', `${process.version}-${process.arch}-${flags}`, name)
}

/** V8 compares only the length of the source, and crashes on damaged data. So the checksum covers both. */
function checksumOf(cache, sourceSum) {
  return crc32(cache.subarray(finalAt), sourceSum)
}

function readCache(path, sourceSum) {
  try {
    const cache = fs.readFileSync(path)
    return cache.readUInt32LE() === checksumOf(cache, sourceSum) ? cache : undefined
  } catch {
    return undefined
  }
}

/** Threads may write the same file at once. If they mix their bytes, the checksum fails and it is written again. */
function writeCache(path, sourceSum, script, isFinal) {
  try {
    // Files that root leaves in a user's folder could not be deleted by that user.
    if (fs.statSync(dist).uid !== (process.getuid?.() ?? 0)) return
    fs.accessSync(dist, fs.constants.W_OK)
    const cache = Buffer.concat([Buffer.alloc(dataAt), script.createCachedData()])
    cache[finalAt] = isFinal ? 1 : 0
    cache.writeUInt32LE(checksumOf(cache, sourceSum))
    fs.mkdirSync(dirname(path), { recursive: true, mode: 0o755 })
    fs.writeFileSync(path, cache, { mode: 0o644 })
  } catch {
    // On a full or read-only disk, the next start is only as fast as this one.
  }
}
