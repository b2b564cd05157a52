// Reads uploaded definitions files. A short one is read at once. Parsing a long one takes too long for the
// thread that answers all requests, and cannot be done bit by bit, so another thread does it. That one is
// started when it is needed, and ends when it was not needed for a while.

import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { FastifyRequest } from 'fastify'
import type { Piscina } from 'piscina'
import { unpack } from '../../../shared/bus/control.ts'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { noDefinitions } from '../../../shared/definitions/definitions.ts'
import { DefinitionsError } from '../../../shared/definitions/faults.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import type { SystemExchange } from '../../../shared/topology/system-exchanges.ts'
import { inTurns } from '../../../shared/turns.ts'
import { badRequest } from '../api-error.ts'
import type { Upload, UploadedBody } from './body-reader.ts'
import { readBody } from './body-reader.ts'
import type { PackedPart, PackedUpload } from './reader-worker.ts'

/** Reading so much takes a few milliseconds. */
const shortFile = 100_000
const idleMs = 10_000

export class FileReader {
  private readonly system: readonly SystemExchange[]
  private pool: Promise<Piscina> | undefined

  constructor(system: readonly SystemExchange[] = []) {
    this.system = system
  }

  /** Reads a body that was taken as bytes. Throws a 400 if it is no definitions file. */
  async read({ body, headers }: FastifyRequest, vhost: string | undefined): Promise<Upload> {
    const bytes = Buffer.isBuffer(body) ? body : Buffer.alloc(0)
    const upload = { bytes, contentType: headers['content-type'] ?? '', vhost, system: this.system }
    try {
      return await (bytes.length <= shortFile ? readBody(upload) : this.readElsewhere(upload))
    } catch (error) {
      if (error instanceof DefinitionsError) throw badRequest(error.message)
      throw error
    }
  }

  async close(): Promise<void> {
    await (await this.pool)?.destroy()
  }

  private async readElsewhere(upload: UploadedBody): Promise<Upload> {
    this.pool ??= startPool()
    const read: PackedUpload = await (await this.pool).run(upload)
    if (read.problem !== undefined) throw new DefinitionsError(read.problem)
    const { parts, redirect, rest } = read
    return { file: { ...rest, definitions: await inTurns(unpackParts(parts)) }, redirect }
  }
}

async function startPool(): Promise<Piscina> {
  const { Piscina: Pool } = await import('piscina')
  const worker = new URL(`./reader-worker${extname(import.meta.url)}`, import.meta.url)
  return new Pool({
    filename: fileURLToPath(worker),
    name: 'readPacked',
    minThreads: 0,
    maxThreads: 1,
    idleTimeout: idleMs,
  })
}

function* unpackParts(parts: readonly PackedPart[]): Gradual<Definitions> {
  const lists: Record<string, unknown[]> = {}
  for (const kind of Object.keys(noDefinitions)) lists[kind] = []
  for (const { kind, records } of parts) {
    lists[kind]?.push(...unpack<unknown[]>(records))
    yield
  }
  return lists as unknown as Definitions
}
