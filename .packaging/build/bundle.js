// Bundles the compiled modules in dist/ into one CommonJS file for each thread (see entries.js). Node.js needs
// about a millisecond to find, read and link an ES module, and a node would load hundreds of them.

import { readFileSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path'
import { rolldown } from 'rolldown'
import { buildIfChanged, dist, root, writeFile } from './build-cache.js'
import { copyLoader, loadExpression, writeBundle } from './code-cache.js'
import { writeDeclarations } from './declarations.js'
import {
  earlyThreads,
  entries,
  libraries,
  publicModules,
  sharedBundles,
  splitEntries,
} from './entries.js'
import { writeSharedEntry } from './shared-bundle.js'

/** Returns the paths of all modules that are in the bundles. */
export async function bundleAll() {
  copyLoader()
  for (const [name, members] of Object.entries(sharedBundles)) writeSharedEntry(name, members)
  const ours = [...entries, ...publicModules, ...Object.keys(sharedBundles)]
  const bundles = [
    ...ours.map((name) => [name, join(dist, `${name}.js`)]),
    ...libraries.map((library) => [bundleOfLibrary(library), library]),
  ]
  const modules = await Promise.all(
    bundles.map(([name, input]) => buildIfChanged(`${name}.cjs`, () => bundle(name, input))),
  )
  for (const name of publicModules) writeDeclarations(name)
  pointMainAtBundles()
  return modules.flat()
}

async function bundle(name, input) {
  const isSplit = splitEntries.includes(name)
  const build = await rolldown({
    input,
    cwd: root,
    platform: 'node',
    external: [...installed, ...optionalAddons, ...unusedByFastify],
    logLevel: 'warn',
    checks: { mixedExports: false, pluginTimings: false },
    plugins: [
      builtInStreams,
      exactTexts,
      otherBundles(name),
      moduleUrls,
      !isSplit && protocolsAtOnce,
    ],
  })
  const { output } = await build.generate({
    format: 'cjs',
    codeSplitting: isSplit && { groups: chunkGroups },
    entryFileNames: `${basename(name)}.cjs`,
    chunkFileNames: 'chunk-[name].cjs',
    // Code that `Script` runs cannot import, but it has `require`.
    dynamicImportInCjs: false,
    comments: false,
    // This keeps the package small. Our own code is left as it is, so that its stack traces can be read.
    ...(libraries.includes(input) && { minify: { compress: false, mangle: { keepNames: true } } }),
    intro: `${name.includes('/embedded/') ? realTimers : ''}const urlInDist = (path) => require('node:url').pathToFileURL(require('node:path').join(__dirname, '${pathFrom(dirname(name), '.')}', path)).href`,
  })
  const [{ code, exports }, ...chunks] = output
  for (const chunk of chunks) writeBundle(join(dirname(name), chunk.fileName), chunk.code)
  if (earlyThreads.includes(name)) {
    writeBundle(`${name}.code.cjs`, code)
    writeFile(join(dist, `${name}.cjs`), `${loadExpression(dirname(name), `${name}.code.cjs`)}\n`)
  } else writeBundle(`${name}.cjs`, code)
  if (publicModules.includes(name)) {
    writeFile(
      join(dist, `${name}.mjs`),
      `export const { ${exports.join(', ')} } = ${requireInModule}('./${basename(name)}.cjs')\n`,
    )
  }
  return output.flatMap(({ moduleIds }) => moduleIds).filter((id) => isAbsolute(id))
}

/** The number of files in the package is limited. What nearly every test needs is one, and what protocols share another. */
const chunkGroups = [
  { name: 'initial', tags: ['$initial'] },
  { name: 'amqp091', test: /gateways.amqp091.index/ },
  { name: 'common', minShareCount: 2 },
]

/** The package `readable-stream` is a copy of the streams of Node.js, for browsers. */
const builtInStreams = {
  name: 'built-in-streams',
  resolveId: {
    filter: { id: /^readable-stream$/ },
    handler: () => ({ id: 'node:stream', external: true }),
  },
}

/** msgpackr drops a U+FEFF from the front of long texts, so two names on one thread would be one on another. */
const exactTexts = {
  name: 'exact-texts',
  transform: {
    filter: { id: /msgpackr.unpack\.js$/ },
    handler: (code) =>
      code.replace('new TextDecoder()', "new TextDecoder('utf-8', { ignoreBOM: true })"),
  },
}

/** The broker for tests shares its thread with tests, which may replace the global timers by fake ones. */
const realTimers = `const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = require('node:timers')
const { performance } = require('node:perf_hooks')
`

/** Users install only the packages that cannot be bundled: those with native code or threads of their own. */
const installed = Object.keys(
  JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).dependencies,
)

/** Libraries use these if they happen to be installed. */
const optionalAddons = ['bufferutil', 'utf-8-validate', 'supports-color']

/** Fastify loads these only for `inject` and for schemas (see gateways/http/no-schemas.ts). */
const unusedByFastify = [
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  'light-my-request',
]

/** `require` for an ES module. It is faster than `import`, which would scan the whole bundle for exports. */
const requireInModule = "process.getBuiltinModule('node:module').createRequire(import.meta.url)"

const bundleOfLibrary = (library) => `libraries/${library.replace('@', '').replaceAll('/', '-')}`

const pathFrom = (folder, path) => relative(folder, path).replaceAll(sep, '/')

/** Leaves libraries, and entries that are loaded by `import()`, out of the bundle `name`. */
function otherBundles(name) {
  const external = (other) => ({ id: `./${pathFrom(dirname(name), other)}.cjs`, external: true })
  const ours = [...entries, ...publicModules]
  const fileNames = ours.map((entry) => `/${basename(entry)}\\.js$`)
  const candidates = new RegExp([...fileNames, ...libraries.map((each) => `^${each}$`)].join('|'))
  const handler = (specifier, importer, { kind }) => {
    // A package may depend on another version of a library than we do.
    if (!importer?.startsWith(dist)) return undefined
    // A bundle that uses nothing of a library does not load it.
    if (libraries.includes(specifier))
      return { ...external(bundleOfLibrary(specifier)), moduleSideEffects: false }
    const other = pathFrom(dist, join(dirname(importer), specifier)).replace(/\.js$/, '')
    return kind === 'dynamic-import' && ours.includes(other) ? external(other) : undefined
  }
  return { name: 'other-bundles', resolveId: { filter: { id: candidates }, handler } }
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
    `Promise.resolve(${loadExpression('core', 'core$1.cjs', requireInModule)})`,
  )
  writeFile(path, code)
}
