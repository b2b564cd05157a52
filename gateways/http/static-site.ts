// Serves static files that the build has put into one archive: a compressed JSON object from their paths to their
// contents, with pictures in base64. The archive is read at the first request, so that a node neither starts
// later nor needs more memory for a site that nobody visits.

import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { extname } from 'node:path'
import { promisify } from 'node:util'
import { brotliCompress, brotliDecompress, constants, gzip } from 'node:zlib'
import type { FastifyReply, FastifyRequest } from 'fastify'

interface StaticFile {
  readonly body: Buffer
  readonly etag: string
  /** By the name of the encoding. A file is compressed once, when it is first asked for. */
  readonly compressed: Record<string, Promise<Buffer>>
}

export class StaticSite {
  private readonly archive: URL
  private files: Promise<ReadonlyMap<string, StaticFile>> | undefined

  constructor(archive: URL) {
    this.archive = archive
  }

  /** Answers with the file at `path`, or with 404. */
  async send(request: FastifyRequest, reply: FastifyReply, path: string): Promise<FastifyReply> {
    this.files ??= readArchive(this.archive).catch((error: unknown) => {
      this.files = undefined
      throw error
    })
    const file = (await this.files).get(path)
    if (file === undefined) {
      reply.header('cache-control', 'no-cache').callNotFound()
      return reply
    }
    reply.header('etag', file.etag)
    if (request.headers['if-none-match'] === file.etag) return reply.code(304).send()
    reply.type(types[extname(path)] ?? 'text/plain; charset=utf-8')
    const accepted = String(request.headers['accept-encoding'] ?? '').split(/\s*[,;]\s*/)
    const encoding = encodings.find(({ name }) => accepted.includes(name))
    if (encoding === undefined) return reply.send(file.body)
    const { name, compress } = encoding
    file.compressed[name] ??= compress(file.body)
    return reply.header('content-encoding', name).send(await file.compressed[name])
  }
}

/** Pages link to their files by relative paths, which only work below an address that ends with a slash. */
export function redirectToFolder(
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | undefined {
  const [path = '', query] = request.url.split('?')
  if (path.endsWith('/')) return undefined
  const last = path.slice(path.lastIndexOf('/') + 1)
  return reply.redirect(`${last}/${query === undefined ? '' : `?${query}`}`)
}

async function readArchive(url: URL): Promise<ReadonlyMap<string, StaticFile>> {
  const json = await promisify(brotliDecompress)(await readFile(url))
  const contents = JSON.parse(json.toString()) as Record<string, string>
  return new Map(
    Object.entries(contents).map(([path, content]) => {
      const body = Buffer.from(content, path.endsWith('.png') ? 'base64' : 'utf8')
      const etag = `"${createHash('sha256').update(body).digest('base64url').slice(0, 16)}"`
      return [path, { body, etag, compressed: {} }]
    }),
  )
}

const types: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.json': 'application/json',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
}

/** Higher qualities would keep the first visitor waiting for longer than the saved bytes are worth. */
const brotliOptions = { params: { [constants.BROTLI_PARAM_QUALITY]: 6 } }

/** By the names in the header `accept-encoding`, the smallest first. */
const encodings = [
  { name: 'br', compress: (body: Buffer) => promisify(brotliCompress)(body, brotliOptions) },
  { name: 'gzip', compress: (body: Buffer) => promisify(gzip)(body) },
] as const
