// The OpenAPI document as a page to read. It needs no script, and its only style sheet is in the page.

import { createHash } from 'node:crypto'
import type { DocumentOperation, OpenApiDocument, Parameter } from './document.ts'
import { styles } from './page-styles.ts'
import type { Schema } from './schema.ts'

/** Allows a browser to show the page, and to load nothing else. */
export const contentSecurityPolicy: string = [
  "default-src 'none'",
  `style-src 'sha256-${createHash('sha256').update(styles).digest('base64')}'`,
  "base-uri 'none'",
  "form-action 'none'",
].join('; ')

type Fields = Readonly<Record<string, Schema>>

interface Listed {
  readonly method: string
  readonly path: string
  readonly operation: DocumentOperation
}

export function pageOf({ components, info, paths, servers, tags }: OpenApiDocument): string {
  const base = String(servers[0]?.['url'])
  const all: Listed[] = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => ({ method, path, operation })),
  )
  const chapters = tags.map(
    ({ description, name }) => `<section><h2 id="${anchor(name)}">${escapeHtml(name)}</h2>
<p>${prose(description)}</p>
${all
  .filter(({ operation }) => operation.tags.includes(name))
  .map((each) => renderOperation(each, base))
  .join('\n')}</section>`,
  )
  const schemas = Object.entries(components['schemas'] as Fields).map(
    ([name, schema]) => `<h3 id="${anchor(name)}">${escapeHtml(name)}</h3>${renderSchema(schema)}`,
  )
  const links = [...tags.map(({ name }) => name), 'Objects'].map(
    (name) => `<a href="#${anchor(name)}">${escapeHtml(name)}</a>`,
  )
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escapeHtml(String(info['title']))}</title>
<style>${styles}</style>
</head>
<body>
<header>
<h1>${escapeHtml(String(info['title']))}</h1>
<p>${prose(String(info['description']))} Programs find this page as <a href="openapi.json">openapi.json</a>.</p>
<nav>${links.join(' ')}</nav>
</header>
<main>
${chapters.join('\n')}
<section><h2 id="objects">Objects</h2>
<p>Objects can have more fields than these.</p>
${schemas.join('\n')}</section>
</main>
</body>
</html>
`
}

function renderOperation({ method, operation, path }: Listed, base: string): string {
  const { description, operationId, parameters, requestBody, responses, summary } = operation
  const [type, body] = Object.entries(requestBody?.content ?? {})[0] ?? []
  const answers = Object.entries(responses).map(([status, answer]) => {
    const [content] = Object.values(answer.content ?? {})
    const schema = content === undefined ? '' : renderSchema(content.schema)
    return `<tr><th>${status}</th><td>${prose(answer.description ?? '')} ${schema}</td></tr>`
  })
  return `<details id="${anchor(operationId)}">
<summary><b class="${method}">${method.toUpperCase()}</b> <code>${escapeHtml(`${base}${path}`)}</code> <span>${prose(summary)}</span></summary>
${paragraphs(description)}
${renderParameters(parameters)}
${body === undefined ? '' : `<h4>Body <small>${escapeHtml(type ?? '')}</small></h4>${renderSchema(body.schema)}`}
<h4>Answers</h4><table>${answers.join('')}</table>
</details>`
}

function renderParameters(parameters: readonly Parameter[]): string {
  if (parameters.length === 0) return ''
  const rows = parameters.map(({ description = '', in: where, name, schema }) => {
    const shown = where === 'path' ? `{${name}}` : `?${name}=`
    return `<tr><th><code>${escapeHtml(shown)}</code></th><td>${typeOf(schema)} ${prose(description)}</td></tr>`
  })
  return `<h4>Parameters</h4><table>${rows.join('')}</table>`
}

/** A table of the fields, or only the type where there are none. */
function renderSchema(schema: Schema): string {
  const properties = schema['properties'] as Fields | undefined
  if (properties === undefined) return `<span>${typeOf(schema)} ${toldBy(schema)}</span>`
  const required = (schema['required'] ?? []) as readonly string[]
  const rows = Object.entries(properties).map(([name, field]) => {
    const mark = required.includes(name) ? '<sup title="always there">*</sup>' : ''
    const nested = field['properties'] === undefined ? '' : renderSchema(field)
    return `<tr><th><code>${escapeHtml(name)}</code>${mark}</th><td>${typeOf(field)} ${toldBy(field)}${nested}</td></tr>`
  })
  return `<table>${rows.join('')}</table>`
}

function toldBy(schema: Schema): string {
  return prose(String(schema['description'] ?? ''))
}

function typeOf(schema: Schema): string {
  const { $ref: reference, anyOf: choices, enum: values, items, type } = schema
  if (typeof reference === 'string') {
    const name = reference.slice(reference.lastIndexOf('/') + 1)
    return `<a href="#${anchor(name)}">${escapeHtml(name)}</a>`
  }
  if (Array.isArray(choices)) return `${typeOf(choices[0])}, or one page of it`
  if (Array.isArray(values))
    return values.map((value) => `<code>${escapeHtml(value)}</code>`).join(', ')
  if (type === 'array') return `<i>list of</i> ${typeOf(items as Schema)}`
  return `<i>${escapeHtml([type ?? 'any JSON'].flat().join(' or '))}</i>`
}

function paragraphs(text = ''): string {
  const parts = text.split('\n\n').filter((part) => part !== '')
  return parts.map((part) => `<p>${prose(part)}</p>`).join('')
}

/** Text in which backticks enclose code. */
function prose(text: string): string {
  return escapeHtml(text).replaceAll(/`([^`]+)`/g, '<code>$1</code>')
}

function escapeHtml(text: string): string {
  const codes: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '"': '&quot;' }
  return text.replaceAll(/[&<"]/g, (character) => codes[character] ?? '')
}

function anchor(name: string): string {
  return name.toLowerCase().replaceAll(/\W+/g, '-')
}
