// `npm run build`: compiles the sources into dist/, bundles them and the management page, and renders the
// documentation. It repeats only what has changed, and does not check types (`npm run typecheck` does).

import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { dist, root, writeFile } from './build-cache.js'
import { bundleAll } from './bundle.js'
import { buildDocs } from './docs.js'
import { licences } from './licences.js'
import { buildPage } from './page.js'

// npm runs this file as the script `prepack`. Nothing of earlier builds may get packed.
const forPackage = ['pack', 'publish'].includes(process.env.npm_command)
if (forPackage) rmSync(dist, { recursive: true, force: true })

// Eleventy reads all paths from the working directory.
process.chdir(root)

const tsc = join(root, 'node_modules/typescript/bin/tsc')
execFileSync(process.execPath, [tsc, '-p', '.tsconfig.build.json'], { stdio: 'inherit' })

const inputs = await Promise.all([bundleAll(), buildPage(), buildDocs()])
writeFile(join(dist, 'LICENCES'), licences(inputs.flat()).join('\n'))
