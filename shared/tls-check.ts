// Finds what is wrong with the files of TLS. Each error names its file.

import { Buffer } from 'node:buffer'
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto'
import type { PemLabel } from './certificates.ts'
import { pemBlocks } from './certificates.ts'
import type { Config } from './config/schema.ts'
import { usedTlsGroups } from './config/services.ts'
import type { TlsGroup } from './config/tls-settings.ts'

/** The files of a certificate and its key. */
export interface KeyPairPlan {
  readonly certFile: string
  readonly keyFile: string
  readonly passphrase: string
}

/** The files of one listener. A text that is empty is not set. */
export interface TlsFilePlan extends KeyPairPlan {
  /** The settings that name them. */
  readonly group?: TlsGroup
  readonly caFile: string
  readonly crlFile?: string
  readonly ocspFile?: string
  /** Further certificates, chosen by the host name that a client asks for. */
  readonly sniHosts?: readonly KeyPairPlan[]
}

/** The contents of files by their paths, in latin1. */
export type FileTexts = Readonly<Record<string, string>>

/** The files of each group of settings, as they were when all of them were last usable. */
export type KeptTlsFiles = Readonly<Partial<Record<TlsGroup, FileTexts>>>

/** The functions of `node:fs/promises` and `node:tls`, which this folder does not import. */
export interface TlsTools {
  readFile(file: string): Promise<Buffer>
  createSecureContext(options: {
    cert: Buffer
    key: Buffer
    passphrase: string
    crl: string[]
    ciphers: string | undefined
  }): unknown
}

export function keptBytes(texts: FileTexts, file: string): Buffer {
  return Buffer.from(texts[file] ?? '', 'latin1')
}

export function planTlsFiles(config: Config, group: TlsGroup): Required<TlsFilePlan> {
  const isCommon = group === 'ssl_options'
  return {
    group,
    certFile: config[`${group}.certfile`],
    keyFile: config[`${group}.keyfile`],
    passphrase: config[`${group}.password`],
    caFile: config[`${group}.cacertfile`],
    crlFile: config[`${group}.crlfile`],
    ocspFile: isCommon ? config['ssl_options.ocsp_staple_file'] : '',
    sniHosts: (isCommon ? config['ssl_options.sni_hosts'] : []).map((host) => ({
      certFile: host.certfile,
      keyFile: host.keyfile,
      passphrase: host.password,
    })),
  }
}

/** The first reason why a listener could not use its files. */
export async function findTlsFileProblem(
  config: Config,
  tools: TlsTools,
): Promise<string | undefined> {
  try {
    for (const group of usedTlsGroups(config)) await readCheckedFiles(config, group, tools)
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

/** For each group, a digest of what has last passed the check. */
const passed = new Map<TlsGroup, string>()

/** Throws if one of the files is unusable. */
export async function readCheckedFiles(
  config: Config,
  group: TlsGroup,
  { readFile, createSecureContext }: TlsTools,
): Promise<FileTexts> {
  const plan = planTlsFiles(config, group)
  const ciphers = config[`${group}.ciphers`].join(':') || undefined
  const texts: Record<string, string> = {}
  const hash = createHash('sha256').update(JSON.stringify([plan, ciphers]))
  for (const file of new Set(filesOf(plan))) {
    const bytes = await readFile(file)
    hash.update(`${bytes.length}:`).update(bytes)
    texts[file] = bytes.toString('latin1')
  }
  // The check takes milliseconds for each key, and a cluster node repeats it on the thread that passes on messages.
  const digest = hash.digest('base64')
  if (passed.get(group) === digest) return texts
  const { caFile, crlFile, sniHosts } = plan
  if (caFile) requirePem(caFile, keptBytes(texts, caFile), 'CERTIFICATE')
  const crl = crlFile ? requirePem(crlFile, keptBytes(texts, crlFile), 'X509 CRL') : []
  for (const pair of [plan, ...sniHosts]) {
    const { certFile, keyFile, passphrase } = pair
    const [cert, key] = [keptBytes(texts, certFile), keptBytes(texts, keyFile)]
    checkKeyPair(pair, cert, key)
    // Only OpenSSL finds a chain that is cut off, a damaged revocation list, or a key that is too weak.
    explainedContext(certFile, () => createSecureContext({ cert, key, passphrase, crl, ciphers }))
  }
  passed.set(group, digest)
  return texts
}

export function filesOf(plan: TlsFilePlan): string[] {
  const pairs = [plan, ...(plan.sniHosts ?? [])].flatMap((each) => [each.certFile, each.keyFile])
  return [...pairs, ...[plan.caFile, plan.crlFile, plan.ocspFile].flatMap((file) => file || [])]
}

/** Says which of the listener's own certificates has expired, or is not valid yet. */
export function findValidityProblem(plan: TlsFilePlan, texts: FileTexts): string | undefined {
  return certificateFilesOf(plan)
    .map((file) => validityProblemOf(file, texts))
    .find(Boolean)
}

/**
 * Throws if a certificate that is valid would give way to one that is not. If both are not, the other files, such as
 * revocation lists, can still be renewed.
 */
export function checkReplacement(plan: TlsFilePlan, texts: FileTexts, inUse: FileTexts): void {
  for (const file of certificateFilesOf(plan)) {
    const problem = texts[file] === inUse[file] ? undefined : validityProblemOf(file, texts)
    if (problem !== undefined && validityProblemOf(file, inUse) === undefined)
      throw new Error(problem)
  }
}

function certificateFilesOf(plan: TlsFilePlan): string[] {
  return [plan, ...(plan.sniHosts ?? [])].map(({ certFile }) => certFile)
}

function validityProblemOf(file: string, texts: FileTexts): string | undefined {
  const { validFromDate: from, validToDate: to } = new X509Certificate(keptBytes(texts, file))
  if (Date.now() < from.getTime()) return `${file} is not valid before ${from.toISOString()}`
  return Date.now() > to.getTime() ? `${file} expired at ${to.toISOString()}` : undefined
}

/** Returns the certificate, or throws if the two do not belong together. */
export function checkKeyPair(plan: KeyPairPlan, cert: Buffer, key: Buffer): X509Certificate {
  const { certFile, keyFile, passphrase } = plan
  const certificate = explained(`${certFile} has no certificate`, () => new X509Certificate(cert))
  const privateKey = explained(`${keyFile} has no private key, or its password is wrong`, () =>
    createPrivateKey({ key, passphrase }),
  )
  // OpenSSL itself accepts a key of another algorithm, and then fails in every handshake.
  if (!certificate.checkPrivateKey(privateKey)) {
    throw new Error(`${keyFile} is not the key of ${certFile}`)
  }
  return certificate
}

// Node.js reads only the first revocation list of a text, and takes an empty one as "check nothing".
export function requirePem(file: string, content: Buffer, label: PemLabel): string[] {
  const blocks = pemBlocks(content.toString('latin1'), label)
  if (blocks.length === 0) throw new Error(`${file} has no ${label} in PEM format`)
  return blocks
}

export function explainedContext<T>(certFile: string, create: () => T): T {
  return explained(`${certFile} cannot be used with these ssl_options`, create)
}

function explained<T>(problem: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new Error(`${problem} (${(error as Error).message})`)
  }
}
