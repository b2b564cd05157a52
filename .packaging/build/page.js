// The management page as the gateway serves it: scripts and styles with a hash of their text in their
// names, so that browsers can keep them for good. All go into one archive (gateways/http/static-site.ts).

import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { rolldown } from 'rolldown'
import { buildIfChanged, root, writeArchive } from './build-cache.js'

const source = join(root, 'gateways/http/page')
const archive = 'gateways/http/page.json.br'

/** Styles that others build on, in their order. Those of single pages follow. */
const firstStyles = ['tokens', 'base', 'frame', 'controls', 'table', 'pages'].map(
  (name) => `${name}.css`,
)

/** Returns the paths of the files that the page is built from. */
export function buildPage() {
  return buildIfChanged(archive, async () => {
    const files = {}
    const { entry, moduleIds } = await addScripts(files)
    const icon = readFileSync(join(source, 'icon.svg'), 'utf8')
    files['index.html'] = readFileSync(join(source, 'index.html'), 'utf8')
      .replace('page.css', addHashed(files, 'page', 'css', joinStyles()))
      .replace('icon.svg', addHashed(files, 'icon', 'svg', icon))
      .replace('main.tsx', entry)
    writeArchive(archive, files)
    const sources = readdirSync(source, { recursive: true }).map((name) => join(source, name))
    return [...sources, ...moduleIds.filter((id) => isAbsolute(id))]
  })
}

async function addScripts(files) {
  const joined = await rolldown({
    input: join(source, 'main.tsx'),
    platform: 'browser',
    logLevel: 'warn',
    transform: { target: 'es2022' },
  })
  const { output } = await joined.generate({
    format: 'esm',
    minify: true,
    entryFileNames: 'assets/[name]-[hash].js',
    chunkFileNames: ({ name }) => `assets/${name.replaceAll('.', '-')}-[hash].js`,
  })
  for (const { code, fileName } of output) files[fileName] = code
  return {
    entry: output.find(({ isEntry }) => isEntry).fileName,
    moduleIds: output.flatMap(({ moduleIds = [] }) => moduleIds),
  }
}

function joinStyles() {
  const folder = join(source, 'styles')
  const others = readdirSync(folder).filter((name) => !firstStyles.includes(name))
  return [
    join(root, 'node_modules/uplot/dist/uPlot.min.css'),
    ...[...firstStyles, ...others.sort()].map((name) => join(folder, name)),
  ]
    .map((path) => readFileSync(path, 'utf8'))
    .join('\n')
    .replaceAll(/\/\*.*?\*\//gs, '')
    .replaceAll(/\s*\n\s*/g, '\n')
}

/** Returns the name, which changes with the text. */
function addHashed(files, name, ending, text) {
  const hash = createHash('sha256').update(text).digest('base64url').slice(0, 8)
  const path = `assets/${name}-${hash}.${ending}`
  files[path] = text
  return path
}
