// The configuration of Eleventy. The pages have no front matter and link to each other's Markdown files, so that
// they also read well in the repository. Links in the site are relative, since a proxy may add a path prefix.

import { readFileSync, statSync } from 'node:fs'
import { posix } from 'node:path'
import highlighter from 'highlight.js/lib/common'
import anchor from 'markdown-it-anchor'

const guide = 'docs'
export const layout = `${guide}/site/layout.njk`

/** Rendering a page adds the files that it links to. */
export const linkedFiles = new Set()

/** What the search looks through: by the path of each page, its sections as `{ id, title, text }`. */
export const sectionsByPage = new Map()

/** Pages give the broker's usual address, but the reader's may be another. */
const usualAddress = 'http://localhost:15672'

/** The path in the site, which begins with the README. Proxies often refuse folders whose names begin with a dot. */
export const sitePath = (path) =>
  posix
    .normalize(path)
    .replace(`${guide}/README.md`, 'contents.md')
    .replace(/^(docs\/|\.)/, '')
    .replace(/README\.md$/, 'index.html')
    .replace(/\.md$/, '.html')

export function configure(eleventy) {
  eleventy.setTemplateFormats('md')
  eleventy.addTemplate('_includes/page.njk', readFileSync(layout, 'utf8'))
  eleventy.addGlobalData('layout', 'page.njk')
  eleventy.addGlobalData('templateEngineOverride', 'md')
  eleventy.addGlobalData(
    'permalink',
    () =>
      ({ page }) =>
        sitePath(page.inputPath),
  )
  eleventy.addGlobalData('chapters', readChapters)
  eleventy.addPreprocessor('comments', 'md', (_, text) => text.replace(/^<!--.*-->$/gm, ''))
  eleventy.addFilter('heading', (text) => /^# (.*)/m.exec(text)?.[1])
  eleventy.addFilter('toManagement', toManagement)
  eleventy.addFilter('link', function (path) {
    return link(this.page, path)
  })
  eleventy.amendLibrary('md', (markdown) => {
    markdown.set({ highlight, html: false })
    markdown.use(anchor, { slugify, permalink: anchor.permalink.headerLink(), level: 2 })
    markdown.core.ruler.push('site', adaptTokens)
    markdown.core.ruler.push('search', collectSections)
  })
}

/** The navigation has the headings of the table of contents, and the first link of each of its lines. */
function readChapters() {
  const [, ...sections] = readFileSync(`${guide}/README.md`, 'utf8').split(/^## /m)
  return sections.map((section) => ({
    title: section.split('\n')[0],
    entries: [...section.matchAll(/^- \[(.*?)\]\((.*?)\)/gm)].map(([, title, target]) => ({
      title,
      path: posix.join(guide, target),
    })),
  }))
}

function link(page, path) {
  linkedFiles.add(path)
  return posix.relative(posix.dirname(sitePath(page.inputPath)), sitePath(path))
}

const toManagement = (path) => '../'.repeat(sitePath(path).split('/').length)

/** A block can be wider than the screen, so the keyboard has to reach it for scrolling. */
function highlight(code, language) {
  const known = highlighter.getLanguage(language) ? language : 'plaintext'
  const html = highlighter.highlight(code, { language: known }).value
  return `<pre tabindex="0"><code>${html}</code></pre>`
}

/** The same anchors as on GitHub, so that a link works in both places. */
const slugify = (title) =>
  title
    .toLowerCase()
    .replace(/[^\w\s-]/g, '')
    .replaceAll(' ', '-')

function adaptTokens({ tokens, env }) {
  for (const token of tokens.flatMap((block) => block.children ?? block)) {
    if (token.type === 'link_open') resolveLink(token, 'href', env.page)
    else if (token.type === 'image') resolveLink(token, 'src', env.page)
    // The content security policy forbids the inline styles that align table cells.
    else if (token.attrGet('style')) token.attrs = [['class', token.attrGet('style').split(':')[1]]]
  }
}

function collectSections({ tokens, env }) {
  const sections = []
  for (const [index, token] of tokens.entries()) {
    const section = sections.at(-1)
    const text = token.children?.map(({ content }) => content).join('') ?? token.content
    if (token.type === 'heading_open') sections.push({ id: token.attrGet('id') ?? '', text: '' })
    else if (tokens[index - 1]?.type === 'heading_open') section.title = text
    else if (section !== undefined && text !== '') section.text += `${text} `
  }
  sectionsByPage.set(posix.normalize(env.page.inputPath), sections)
}

/** Links to folders become plain text. */
function resolveLink(token, attribute, page) {
  const url = token.attrGet(attribute)
  if (url.startsWith(usualAddress)) {
    token.attrSet(attribute, toManagement(page.inputPath) + url.slice(usualAddress.length + 1))
    token.attrSet('class', 'to-broker')
    return
  }
  if (/^(\w+:|#)/.test(url)) return
  const [target, heading = ''] = url.split(/(?=#)/)
  const path = posix.join(posix.dirname(page.inputPath), target)
  if (statSync(path, { throwIfNoEntry: false })?.isFile())
    token.attrSet(attribute, link(page, path) + heading)
  else if (attribute === 'href') token.attrs = []
}
