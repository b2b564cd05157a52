// Has Eleventy render the Markdown pages of the repository to the site that the broker serves at /docs. The site
// has all pages and files that a page links to, each at its path in the repository.

import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { buildIfChanged, root, writeArchive } from './build-cache.js'

const archive = 'gateways/http/docs.json.br'

/** Returns the paths of the files that the site is built from. */
export function buildDocs() {
  return buildIfChanged(archive, async () => {
    const { Eleventy } = await import('@11ty/eleventy')
    const { configure, layout, linkedFiles, sectionsByPage, sitePath } = await import(
      './eleventy.js'
    )
    const pages = await new Eleventy('.', 'dist', { configPath: false, config: configure }).toJSON()
    const rendered = new Map(pages.map((page) => [posix.normalize(page.inputPath), page.content]))
    const files = {}
    const paths = [...linkedFiles].sort()
    for (const path of paths) {
      files[sitePath(path)] =
        rendered.get(path) ?? readFileSync(path, path.endsWith('.png') ? 'base64' : 'utf8')
    }
    files['search.json'] = JSON.stringify(
      paths
        .filter((path) => sectionsByPage.has(path))
        .map((path) => ({ path: sitePath(path), sections: sectionsByPage.get(path) })),
    )
    writeArchive(archive, files)
    return [layout, ...linkedFiles].map((path) => join(root, path))
  })
}
