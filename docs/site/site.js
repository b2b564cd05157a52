// The script of the documentation at /docs: its search, and the addresses of the broker that serves it.

const root = new URL('../', import.meta.url)
const field = document.querySelector('search input')
const panel = document.querySelector('search div')
const [status, list] = panel.children

const resultsMax = 20
/** The characters that a result shows before and after its first word. */
const [lead, trail] = [50, 130]

let sections

/** The whole text of the manual is fetched when somebody first searches. */
async function readSections() {
  const pages = await (await fetch(new URL('search.json', root))).json()
  return pages.flatMap(({ path, sections }) =>
    sections.map(({ id, text, title }) => ({
      href: new URL(`${path}#${id}`, root),
      title: id === '' ? title : `${sections[0].title}: ${title}`,
      text,
    })),
  )
}

/** 0 unless the section has all words. One in a title counts most, and the tenth in a text hardly at all. */
function scoreOf({ text, title }, patterns) {
  const scores = patterns.map(
    (pattern) => (title.match(pattern) ? 4 : 0) + Math.log1p(text.match(pattern)?.length ?? 0),
  )
  return scores.includes(0) ? 0 : scores.reduce((sum, score) => sum + score)
}

function element(name, children, properties = {}) {
  const made = Object.assign(document.createElement(name), properties)
  made.append(...children)
  return made
}

function resultOf({ href, text, title }, anyWord) {
  const from = Math.max(0, text.search(anyWord) - lead)
  const excerpt = `${from > 0 ? '…' : ''}${text.slice(from, from + lead + trail)}…`
  const parts = excerpt.split(anyWord).map((part, i) => (i % 2 ? element('mark', [part]) : part))
  return element('li', [element('a', [title], { href }), element('p', parts)])
}

function show(text, results = []) {
  status.textContent = text
  list.replaceChildren(...results)
  panel.hidden = field.value.trim() === ''
}

async function search() {
  sections ??= readSections()
  const all = await sections.catch(() => {
    sections = undefined
  })
  if (all === undefined) return show('The broker does not answer.')
  const words = field.value.match(/\S+/g)?.map(RegExp.escape)
  if (words === undefined) return show('')
  const patterns = words.map((word) => new RegExp(word, 'gi'))
  const found = all
    .map((section) => ({ section, score: scoreOf(section, patterns) }))
    .filter(({ score }) => score > 0)
    .sort((a, b) => b.score - a.score)
  const anyWord = new RegExp(`(${words.join('|')})`, 'i')
  const results = found.slice(0, resultsMax).map(({ section }) => resultOf(section, anyWord))
  const cut = found.length > resultsMax ? `, of which these ${resultsMax} fit best` : ''
  show(`${found.length || 'No'} section${found.length === 1 ? '' : 's'}${cut}.`, results)
}

field.addEventListener('input', search)
field.addEventListener('focus', search)
field.addEventListener('keydown', async ({ key }) => {
  if (key !== 'Enter') return
  // The list may still be that of the letters before.
  await search()
  list.querySelector('a')?.click()
})
document.addEventListener('click', ({ target }) => {
  if (target !== field) panel.hidden = true
})

for (const link of document.querySelectorAll('a.to-broker')) {
  if (link.textContent.startsWith('http')) link.textContent = link.href
}
