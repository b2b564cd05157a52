// The definitions files that the configuration names: from a folder, or from a web server.

import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get as getPlain } from 'node:http'
import type { RequestOptions } from 'node:https'
import { get as getSecurely } from 'node:https'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import type { Config } from '../../../shared/config/schema.ts'
import { DefinitionsError } from '../../../shared/definitions/faults.ts'
import { decodeFile, parseFileText } from '../../../shared/definitions/file-text.ts'
import type { ReadDefinitions } from '../../../shared/definitions/reader.ts'
import { readDefinitions } from '../../../shared/definitions/reader.ts'
import { systemExchanges } from '../../../shared/topology/system-exchanges.ts'

/** One file, ready to be tried. */
export interface DefinitionsFile extends ReadDefinitions {
  /** Its path or URL. */
  readonly origin: string
}

export interface ConfiguredDefinitions {
  /** In the order in which they are to be imported. */
  readonly files: readonly DefinitionsFile[]
  /** Changes when any of the files does. */
  readonly hash: string
}

const redirectsMax = 5
const answerMs = 120_000
/** All clients of a cluster wait for this download. */
const takeoverAnswerMs = 2000

/** Reads all of them; throws a DefinitionsError that says which one cannot be read, and why. */
export async function readConfiguredDefinitions(
  config: Config,
  isTakeover = false,
): Promise<ConfiguredDefinitions> {
  const { load_definitions: path, 'definitions.https.url': url } = config
  const files = path === '' ? [] : readFiles(path)
  if (url !== '')
    files.push({
      origin: url,
      bytes: await download(url, config, isTakeover ? takeoverAnswerMs : answerMs),
    })
  const hash = createHash('sha256')
  for (const { bytes } of files) {
    const text = bytes.toString()
    hash.update(`${text.length}:${text}`)
  }
  return {
    files: await Promise.all(files.map((file) => parse(file, config))),
    hash: hash.digest('hex'),
  }
}

interface FileBytes {
  readonly origin: string
  readonly bytes: Buffer
}

/** A file, or those of a folder by their names. */
function readFiles(path: string): FileBytes[] {
  try {
    if (!statSync(path).isDirectory()) return [{ origin: path, bytes: readFileSync(path) }]
    return readdirSync(path)
      .filter((name) => !name.startsWith('.'))
      .sort()
      .map((name) => join(path, name))
      .filter((file) => statSync(file).isFile())
      .map((file) => ({ origin: file, bytes: readFileSync(file) }))
  } catch (error) {
    throw new DefinitionsError(`load_definitions: ${messageOf(error)}`)
  }
}

async function parse({ origin, bytes }: FileBytes, config: Config): Promise<DefinitionsFile> {
  try {
    const file = await parseFileText(decodeFile(bytes))
    return { origin, ...readDefinitions(file, undefined, systemExchanges(config)) }
  } catch (error) {
    throw new DefinitionsError(`definitions in ${origin}: ${messageOf(error)}`)
  }
}

async function download(url: string, config: Config, limitMs: number): Promise<Buffer> {
  // In a malformed URL, the password cannot be found and hidden.
  if (!URL.canParse(url)) throw new DefinitionsError('definitions.https.url is not a valid URL')
  try {
    const options = { ...tlsOptions(config), signal: AbortSignal.timeout(limitMs) }
    let at = new URL(url)
    for (let i = 0; i <= redirectsMax; i++) {
      const response = await request(at, options)
      const { statusCode = 0, headers } = response
      if (statusCode >= 200 && statusCode < 300) return await buffer(response)
      response.resume()
      if (headers.location === undefined) throw new Error(`the server answers ${statusCode}`)
      at = new URL(headers.location, at)
    }
    throw new Error('too many redirections')
  } catch (error) {
    throw new DefinitionsError(`definitions.https.url: ${url}: ${messageOf(error)}`)
  }
}

function request(url: URL, options: RequestOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent =
      url.protocol === 'http:'
        ? getPlain(url, options, resolve)
        : getSecurely(url, options, resolve)
    sent.once('error', reject)
  })
}

function tlsOptions(config: Config): RequestOptions {
  const pem = (file: string): string | undefined =>
    file === '' ? undefined : readFileSync(file, 'utf8')
  return {
    rejectUnauthorized: config['definitions.tls.verify'] === 'verify_peer',
    ca: pem(config['definitions.tls.cacertfile']),
    cert: pem(config['definitions.tls.certfile']),
    key: pem(config['definitions.tls.keyfile']),
    passphrase: config['definitions.tls.password'],
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
