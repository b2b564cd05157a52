// Checks who may read the files of a node, and when its certificates expire.

import { readFileSync, realpathSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { createSecureContext } from 'node:tls'
import { certificateFiles, expiriesIn, expiryNoticeMs } from '../../../shared/certificates.ts'
import { usesBackend } from '../../../shared/config/auth-backends.ts'
import { readResourceServers } from '../../../shared/config/resource-servers.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { parseSigningKey } from '../../../shared/config/signing-key.ts'
import { findExpiringList, revocationFiles } from '../../../shared/revocation-lists.ts'
import { findTlsFileProblem } from '../../../shared/tls-check.ts'
import { metadataFolder, shardFolder } from '../../store/files/layout.ts'
import type { LoadedConfig } from '../config/load.ts'
import type { Finding } from './finding.ts'
import { advice, unsafe } from './finding.ts'

/** The bits of a file's mode for users that are neither its owner nor in its group. */
const Others = { read: 4, write: 2, enter: 1 } as const

export function* checkPermissions({
  config,
  files,
  folder,
  lines,
  secretFiles,
}: LoadedConfig): Generator<Finding> {
  // Windows has access lists, of which the mode tells nothing.
  if (process.platform === 'win32') return
  const dataDir = resolve(config.data_dir)
  const contents = [metadataFolder(dataDir), shardFolder(dataDir, 0)]
  if (othersMay(Others.write, dataDir) || contents.some((path) => othersMay(Others.enter, path))) {
    yield unsafe(
      'data_dir_open',
      `The data directory ${dataDir} is open to every user of this machine.`,
      `Run: chmod -R o-rwx ${dataDir}`,
    )
  }
  for (const file of [...files, folder]) {
    if (file === undefined || !othersMay(Others.write, file)) continue
    yield unsafe(
      'config_writable',
      `Every user of this machine can change ${file}.`,
      `Run: chmod o-w ${file}`,
    )
  }
  const keyFiles = lines.filter(({ key, text }) => key.endsWith('.keyfile') && text !== '')
  const paths = [...secretFiles, ...keyFiles.map(({ text }) => text), ...secretSigningKeys(config)]
  for (const path of new Set(paths)) {
    if (!othersMay(Others.read, path)) continue
    yield unsafe(
      'secret_readable',
      `${path} contains a secret, and every user of this machine can read it.`,
      `Run: chmod o-rwx ${path}`,
    )
  }
}

export function* checkCertificates(config: Config, now: number): Generator<Finding> {
  for (const file of new Set([...certificateFiles(config), ...backendCertificateFiles(config)])) {
    const expiry = firstExpiry(file)
    const remedy = 'Put a new certificate into that file. The broker needs no restart.'
    if (expiry === undefined) {
      yield unsafe(
        'certificate_unreadable',
        `No certificate can be read from ${file}.`,
        'Check the path, the permissions, and that the format is PEM.',
      )
    } else if (expiry <= now) {
      yield unsafe(
        'certificate_expired',
        `A certificate in ${file} expired on ${dayOf(expiry)}.`,
        remedy,
      )
    } else if (expiry <= now + expiryNoticeMs) {
      yield advice(
        'certificate_expiring',
        `A certificate in ${file} expires on ${dayOf(expiry)}.`,
        remedy,
      )
    }
  }
}

export async function checkRevocationLists(config: Config, now: number): Promise<Finding[]> {
  const findings: Finding[] = []
  for (const file of revocationFiles(config)) {
    // A file that cannot be read is reported by `checkTlsFiles`.
    const list = findExpiringList(file, await readFile(file, 'latin1').catch(() => ''), now)
    if (list === undefined) continue
    const time = new Date(list.expiry).toISOString()
    const remedy = 'Put a new list into that file. The broker needs no restart.'
    findings.push(
      list.expiry <= now
        ? unsafe(
            'revocation_list_expired',
            `A revocation list in ${file} expired at ${time}, so all client certificates of its authority are refused.`,
            remedy,
          )
        : advice(
            'revocation_list_expiring',
            `A revocation list in ${file} expires at ${time}. All client certificates of its authority are refused then.`,
            remedy,
          ),
    )
  }
  return findings
}

export async function checkTlsFiles(config: Config): Promise<Finding[]> {
  const problem = await findTlsFileProblem(config, { readFile, createSecureContext })
  if (problem === undefined) return []
  return [
    unsafe(
      'tls_files_invalid',
      `A broker would not start with these TLS files: ${problem}.`,
      'Mend the files, and check that the user of the broker may read them.',
    ),
  ]
}

/** Whoever can read one of these files can make tokens. */
function secretSigningKeys(config: Config): string[] {
  if (!usesBackend(config, 'oauth2')) return []
  return readResourceServers(config)
    .flatMap((server) => server.config['auth_oauth2.signing_keys'].map(([, file]) => file))
    .filter((file) => parseSigningKey(file, readFileSync(file, 'utf8')).type === 'secret')
}

/** The files with the certificates that login backends show to their servers. */
function backendCertificateFiles(config: Config): string[] {
  const files = [
    ['http', config['auth_http.ssl_options.certfile']],
    ['ldap', config['auth_ldap.ssl_options.certfile']],
    ['oauth2', config['auth_oauth2.https.certfile']],
  ] as const
  return files
    .filter(([name]) => usesBackend(config, name) || usesBackend(config, name, 'authz'))
    .flatMap(([, file]) => file || [])
}

function firstExpiry(file: string): number | undefined {
  try {
    return expiriesIn(readFileSync(file, 'latin1')).sort((a, b) => a - b)[0]
  } catch {
    return undefined
  }
}

function dayOf(time: number): string {
  return new Date(time).toISOString().slice(0, 10)
}

/** Whether the mode allows it, and no folder on the way keeps others out. False for a missing file. */
function othersMay(access: number, path: string): boolean {
  try {
    const real = realpathSync(path)
    if ((statSync(real).mode & access) === 0) return false
    return dirname(real) === real || othersMay(Others.enter, dirname(real))
  } catch {
    return false
  }
}
