// The documentation that the build has rendered, as a browser finds it by following links.

import { posix } from 'node:path'
import fastify from 'fastify'
import { beforeAll, expect, test } from 'vitest'
import { filesBelow, root } from '../../support/source-tree.ts'

const server = fastify({ routerOptions: { ignoreTrailingSlash: true } })
const base = '/behind/proxy/docs/'
/** The management page and the reference of the API. */
const toBroker = /^\/behind\/proxy\/(api\/.*)?$/
const pages = new Map<string, string>()
const links = new Set([base])

beforeAll(async () => {
  // The built module finds the archive beside itself.
  const { addDocsRoutes } = await import(`${root}dist/gateways/http/docs-files.js`)
  await server.register(async (scope) => addDocsRoutes(scope), { prefix: '/behind/proxy' })
  for (const link of links) {
    const [path = ''] = link.split('#')
    if (pages.has(path)) continue
    const { statusCode, body, headers } = await server.inject(path)
    if (statusCode === 200) pages.set(path, body)
    if (!String(headers['content-type']).startsWith('text/html')) continue
    for (const [, target = ''] of body.matchAll(/ (?:href|src)="(?!\w+:)(.*?)"/g)) {
      const { pathname, hash } = new URL(target, `http://broker${path}`)
      if (!toBroker.test(pathname)) links.add(pathname + hash)
    }
  }
})

test('every link leads to a file and a heading, also below a path prefix', () => {
  const broken = [...links].filter((link) => {
    const [path = '', heading] = link.split('#')
    return !pages.get(path)?.includes(heading === undefined ? '' : `id="${heading}"`)
  })
  expect(broken).toEqual([])
})

test('no link assumes the usual port', () => {
  const assuming = [...pages].filter(([, body]) => /href="[^"]*:15672/.test(body))
  expect(assuming.map(([path]) => path)).toEqual([])
})

test('every Markdown page can be reached from docs/README.md', async () => {
  const { sitePath } = await import(`${root}.packaging/build/eleventy.js`)
  const sources = ['docs', 'core', 'gateways', 'shared'].flatMap((folder) =>
    filesBelow(folder, '.md'),
  )
  const missing = sources.filter((path) => !pages.has(posix.join(base, sitePath(path))))
  expect(missing).toEqual([])
})

test('pictures arrive intact, and nothing but the site is served', async () => {
  const picture = await server.inject([...links].find((link) => link.endsWith('.png')) ?? '')
  expect(picture.rawPayload.toString('latin1', 0, 4)).toBe('\x89PNG')
  expect((await server.inject(base.slice(0, -1))).headers.location).toBe('docs/')
  for (const path of ['..%2f..%2fpackage.json', 'core/main.ts', '__proto__', '%00']) {
    expect((await server.inject(base + path)).statusCode).toBe(404)
  }
})
