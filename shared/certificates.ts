// Which certificate files a node uses, and when what they contain expires.

import { X509Certificate } from 'node:crypto'
import type { Config } from './config/schema.ts'
import { usedTlsGroups } from './config/services.ts'
import type { TlsGroup } from './config/tls-settings.ts'

/** Operators are warned this long before a certificate expires. */
export const expiryNoticeMs: number = 30 * 86_400_000

/** The files with the certificates that the node shows to clients. */
export function serverCertificateFiles(config: Config): string[] {
  const further = config['ssl_options.sni_hosts'].map(({ certfile }) => certfile)
  const files = usedTlsGroups(config).flatMap((group) => [
    config[`${group}.certfile`],
    ...(group === 'ssl_options' ? further : []),
  ])
  return [...new Set(files)]
}

/** Those, and the files with the authorities that client certificates are checked against. */
export function certificateFiles(config: Config): string[] {
  const verifying = usedTlsGroups(config).filter(
    (group) => config[`${group}.verify`] === 'verify_peer',
  )
  return [...serverCertificateFiles(config), ...authorityFiles(config, verifying)]
}

function authorityFiles(config: Config, groups: readonly TlsGroup[]): string[] {
  return [...new Set(groups.map((group) => config[`${group}.cacertfile`]))].filter(Boolean)
}

export type PemLabel = 'CERTIFICATE' | 'X509 CRL'

export function pemBlocks(text: string, label: PemLabel): string[] {
  return text.match(new RegExp(`-----BEGIN ${label}-----.+?-----END ${label}-----`, 'gs')) ?? []
}

/** When each certificate of a PEM file expires, in milliseconds since 1970. */
export function expiriesIn(text: string): number[] {
  return pemBlocks(text, 'CERTIFICATE').map((pem) => Date.parse(new X509Certificate(pem).validTo))
}

export interface CertificateFile {
  readonly file: string
  readonly hasAuthorities: boolean
  /** False for authorities that no client is checked against. */
  readonly isUsed: boolean
  /** The earliest ones, in order. */
  readonly expiries: readonly number[]
}

/** Code in shared/ has no access to files of its own. */
type ReadFile = (file: string, encoding: 'latin1') => Promise<string>

/** A bundle of authorities has hundreds, which would be too many for the pings of a cluster. */
const expiriesMax = 10
/** Such a bundle also takes long to parse, so that is done only when a file has changed. */
const parsed = new Map<string, { readonly text: string; readonly expiries: number[] }>()

/** The node's main certificate comes first. Throws if a file that is used cannot be read. */
export function readCertificateFiles(
  config: Config,
  readFile: ReadFile,
): Promise<CertificateFile[]> {
  const servers = serverCertificateFiles(config)
  const used = certificateFiles(config)
  const files = [...servers, ...authorityFiles(config, usedTlsGroups(config))]
  return Promise.all(
    files.map(async (file, index) => {
      const isUsed = used.includes(file)
      const reading = readExpiries(file, readFile)
      const expiries = await (isUsed ? reading : reading.catch(() => []))
      return { file, hasAuthorities: index >= servers.length, isUsed, expiries }
    }),
  )
}

async function readExpiries(file: string, readFile: ReadFile): Promise<number[]> {
  const text = await readFile(file, 'latin1')
  const known = parsed.get(file)
  if (known?.text === text) return known.expiries
  const expiries = expiriesIn(text)
    .sort((a, b) => a - b)
    .slice(0, expiriesMax)
  parsed.set(file, { text, expiries })
  return expiries
}
