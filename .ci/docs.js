// Renders the Markdown pages of the repository to the static site that the broker serves at /docs. The site has
// the table of contents and all that can be reached from it by links, each at its path in the repository.

import { readFileSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { buildIfChanged, dist, root, writeFile } from './build-cache.js'

const archive = 'gateways/http/docs.json'
const contents = 'core/guide/README.md'
const style = 'core/guide/site.css'
const icon = 'gateways/http/page/icon.svg'

const read = (path) => readFileSync(join(root, path), path.endsWith('.png') ? 'base64' : 'utf8')

/** The path in the site. Proxies often refuse folders whose names begin with a dot. */
const sitePath = (path) =>
  path
    .replace(/^\./, '')
    .replace(/README\.md$/, 'index.html')
    .replace(/\.md$/, '.html')

const linkFrom = (page, path) => posix.relative(posix.dirname(sitePath(page)), sitePath(path))

/** Returns the paths of the files that the site is built from. */
export function buildDocs() {
  return buildIfChanged(archive, async () => {
    const paths = new Set([contents, style, icon])
    const markdown = await createRenderer(paths)
    const files = {}
    // Rendering a page adds the files that it links to.
    for (const path of paths) {
      files[sitePath(path)] = path.endsWith('.md') ? renderPage(markdown, path) : read(path)
    }
    writeFile(join(dist, archive), JSON.stringify(files))
    return [...paths].map((path) => join(root, path))
  })
}

async function createRenderer(paths) {
  const { default: MarkdownIt } = await import('markdown-it')
  const { default: anchor } = await import('markdown-it-anchor')
  const { default: highlighter } = await import('highlight.js/lib/common')
  const highlight = (code, language) =>
    highlighter.getLanguage(language) ? highlighter.highlight(code, { language }).value : ''
  const markdown = new MarkdownIt({ highlight }).use(anchor, {
    // The same anchors as on GitHub, so that a link works in both places.
    slugify: (title) =>
      title
        .toLowerCase()
        .replace(/[^\w\s-]/g, '')
        .replaceAll(' ', '-'),
    permalink: anchor.permalink.headerLink(),
    level: 2,
  })
  markdown.core.ruler.push('site', ({ tokens, env }) => {
    for (const token of tokens.flatMap((block) => block.children ?? block)) {
      if (token.type === 'link_open') resolveLink(token, 'href', env, paths)
      else if (token.type === 'image') resolveLink(token, 'src', env, paths)
      // The content security policy forbids the inline styles that align table cells.
      else if (token.attrGet('style'))
        token.attrs = [['class', token.attrGet('style').split(':')[1]]]
    }
  })
  return markdown
}

/** Turns a link in the file `source` into one that works on `page`. Links to folders become plain text. */
function resolveLink(token, attribute, { source, page }, paths) {
  const link = token.attrGet(attribute)
  if (/^(\w+:|#)/.test(link)) return
  const [target, heading] = link.split('#')
  const path = posix.join(posix.dirname(source), target)
  if (!statSync(join(root, path), { throwIfNoEntry: false })?.isFile()) {
    token.attrs = []
    return
  }
  paths.add(path)
  token.attrSet(attribute, linkFrom(page, path) + (heading === undefined ? '' : `#${heading}`))
  if (path === page && heading === undefined) token.attrSet('aria-current', 'page')
}

function renderPage(markdown, page) {
  const text = read(page).replace(/^<!--.*-->$/gm, '')
  const title = markdown.utils.escapeHtml(/^# (.*)/m.exec(text)?.[1] ?? page)
  // The navigation has the headings and the links of the table of contents.
  const chapters = read(contents)
    .match(/^(## .*|- \[.*?\]\(.*?\))/gm)
    .join('\n')
    .replace(/^## (.*)/gm, '\n$1\n')
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · Warren documentation</title>
<link rel="stylesheet" href="${linkFrom(page, style)}">
<link rel="icon" href="${linkFrom(page, icon)}">
<header>
<a href="${linkFrom(page, 'README.md')}"><img src="${linkFrom(page, icon)}" alt=""> Warren</a>
<a href="${linkFrom(page, contents)}">Contents</a>
<a href="${'../'.repeat(page.split('/').length)}">Management</a>
</header>
<main>${markdown.render(text, { source: page, page })}</main>
<nav aria-label="Chapters">${markdown.render(chapters, { source: contents, page })}</nav>
</html>
`
}
