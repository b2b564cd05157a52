// Bundles the compiled modules in dist/ into one CommonJS file for each thread (see entries.js). Node.js needs
// about a millisecond to find, read and link an ES module, and a node would load hundreds of them.

import { readFileSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path'
import { rolldown } from 'rolldown'
import { buildIfChanged, dist, root, writeFile } from './build-cache.js'
import { writeDeclarations } from './declarations.js'
import { entries, publicModules, splitEntries } from './entries.js'

const bundles = [...entries, ...publicModules]

/** Returns the paths of all modules that are in the bundles. */
export async function bundleAll() {
  const modules = await Promise.all(
    bundles.map((name) => buildIfChanged(`${name}.cjs`, () => bundle(name))),
  )
  for (const name of publicModules) writeDeclarations(name)
  pointMainAtBundles()
  return modules.flat()
}

async function bundle(name) {
  const isSplit = splitEntries.includes(name)
  const build = await rolldown({
    input: join(dist, `${name}.js`),
    cwd: root,
    platform: 'node',
    external: installed,
    logLevel: 'warn',
    checks: { mixedExports: false, pluginTimings: false },
    plugins: [otherBundles(name), moduleUrls, !isSplit && protocolsAtOnce],
  })
  const { output } = await build.generate({
    format: 'cjs',
    codeSplitting: isSplit,
    entryFileNames: `${basename(name)}.cjs`,
    chunkFileNames: 'chunk-[name].cjs',
    // Jest runs the broker for tests where `import()` is not allowed.
    dynamicImportInCjs: false,
    comments: false,
    intro: `${name.includes('/embedded/') ? realTimers : ''}const urlInDist = (path) => require('node:url').pathToFileURL(require('node:path').join(__dirname, '${pathFrom(dirname(name), '.')}', path)).href`,
  })
  for (const { fileName, code } of output)
    writeFile(join(dist, dirname(name), fileName), toAscii(code))
  if (publicModules.includes(name)) {
    writeFile(
      join(dist, `${name}.mjs`),
      `export const { ${output[0].exports.join(', ')} } = ${requireInModule}('./${basename(name)}.cjs')\n`,
    )
  }
  return output.flatMap(({ moduleIds }) => moduleIds).filter((id) => isAbsolute(id))
}

/** The broker for tests shares its thread with tests, which may replace the global timers by fake ones. */
const realTimers = `const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = require('node:timers')
const { performance } = require('node:perf_hooks')
`

/** Libraries are loaded from node_modules, where users can audit and update them. */
const installed = Object.keys(
  JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).dependencies,
).map((name) => new RegExp(`^${name}(/|$)`))

/** With a single character beyond Latin-1, V8 would keep the whole source with two bytes for each. */
const toAscii = (code) =>
  code.replaceAll(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )

/** `require` for an ES module. It is faster than `import`, which would scan the whole bundle for exports. */
const requireInModule = "process.getBuiltinModule('node:module').createRequire(import.meta.url)"

const pathFrom = (folder, path) => relative(folder, path).replaceAll(sep, '/')

/** Leaves entries that are loaded by `import()` out of the bundle `name`. */
function otherBundles(name) {
  const id = new RegExp(bundles.map((each) => `/${basename(each)}\\.js$`).join('|'))
  const handler = (specifier, importer, { kind }) => {
    if (kind !== 'dynamic-import') return undefined
    const other = pathFrom(dist, join(dirname(importer), specifier)).replace(/\.js$/, '')
    if (!bundles.includes(other)) return undefined
    return { id: `./${pathFrom(dirname(name), other)}.cjs`, external: true }
  }
  return { name: 'other-bundles', resolveId: { filter: { id }, handler } }
}

/** A module that finds other files by its own URL still finds them, and `import(url)` loads a bundle. */
const moduleUrls = {
  name: 'module-urls',
  transform: {
    filter: { id: { exclude: /node_modules/ }, code: /import\.meta\.url|import\(__rewrite/ },
    handler: (code, id) =>
      code
        .replaceAll('import.meta.url', `urlInDist('${pathFrom(dist, id).replace(/js$/, 'cjs')}')`)
        .replaceAll(
          /\bimport\(__rewriteRelativeImportExtension\(([\w.]+)\)\)/g,
          "Promise.resolve(require(require('node:url').fileURLToPath($1)))",
        ),
  },
}

/**
 * A gateway imports its protocols when it needs them. Inside one bundle that would only cost speed: each
 * module, and all that it imports, would become a function with its constants as variables.
 */
const protocolsAtOnce = {
  name: 'protocols-at-once',
  transform: {
    filter: { id: /dist.gateways.services\.js$/ },
    handler: (code) => {
      const imports = []
      const body = code.replaceAll(/\bimport\(('[^']+')\)/g, (_, path) => {
        imports.push(`import * as at${imports.length} from ${path}\n`)
        return `Promise.resolve(at${imports.length - 1})`
      })
      return imports.join('') + body
    },
  },
}

/** `core/main.js` is not bundled, so that it can tell an old Node.js that it is too old. */
function pointMainAtBundles() {
  const path = join(dist, 'core/main.js')
  const code = readFileSync(path, 'utf8').replaceAll(
    /\bimport\('\.([^']+)\.js'\)/g,
    `Promise.resolve(${requireInModule}('.$1.cjs'))`,
  )
  writeFile(path, code)
}
