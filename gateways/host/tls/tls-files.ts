// Reads and checks the files of TLS: certificates, keys, revocation lists and the OCSP response.

import type { X509Certificate } from 'node:crypto'
import { constants } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { Socket } from 'node:net'
import type { SecureContext, SecureContextOptions } from 'node:tls'
import { createSecureContext, TLSSocket } from 'node:tls'
import type { Config } from '../../../shared/config/schema.ts'
import { usedTlsGroups } from '../../../shared/config/services.ts'
import type { FileTexts, KeptTlsFiles, KeyPairPlan } from '../../../shared/tls-check.ts'
import {
  checkKeyPair,
  explainedContext,
  filesOf,
  findValidityProblem,
  keptBytes,
  requirePem,
} from '../../../shared/tls-check.ts'
import type { TlsPlan } from '../listener-plan.ts'
import { planTls } from '../listener-plan.ts'
import { cheapGroups, isAvailable } from './tls-groups.ts'

/** A certificate with its key. */
interface KeyPair {
  readonly certFile: string
  readonly certificate: X509Certificate
  readonly options: SecureContextOptions
  readonly context: SecureContext
}

export interface TlsFiles {
  readonly main: KeyPair
  readonly sniHosts: readonly KeyPair[]
  readonly ocspResponse: Buffer | undefined
  /** The certificates of `main` and `sniHosts`, by their files. */
  readonly certificateTexts: FileTexts
}

type ReadFile = (file: string) => Buffer

/** Throws an Error that names the file if one is missing or unusable. `kept` is read instead of the disk. */
export function readTlsFiles(plan: TlsPlan, kept?: FileTexts): TlsFiles {
  const read: ReadFile = (file) => (kept ? keptBytes(kept, file) : readFileSync(file))
  if (plan.certFile === '' || plan.keyFile === '') {
    throw new Error('ssl_options.certfile and ssl_options.keyfile must be set')
  }
  const { caFile, crlFile, ocspFile, ciphers, minVersion, maxVersion, sniHosts = [] } = plan
  const common: SecureContextOptions = {
    ...(caFile ? { ca: requirePem(caFile, read(caFile), 'CERTIFICATE') } : {}),
    ...(crlFile ? { crl: requirePem(crlFile, read(crlFile), 'X509 CRL') } : {}),
    ...(ciphers ? { ciphers } : {}),
    ecdhCurve: groupsOf(plan).join(':'),
    minVersion,
    maxVersion,
    honorCipherOrder: true,
    // A renegotiation costs the server a signature, and could change the certificate of a client.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
  }
  const main = readKeyPair(plan, common, read)
  const further = sniHosts.map((host) => withKeyLog(readKeyPair(host, common, read)))
  return {
    main,
    sniHosts: further,
    ocspResponse: ocspFile ? read(ocspFile) : undefined,
    certificateTexts: Object.fromEntries(
      [main, ...further].map(({ certFile, certificate }) => [certFile, certificate.toString()]),
    ),
  }
}

/** Throws if the files of any listener are unusable. Otherwise it says if a certificate is not valid now. */
export function checkTlsFiles(config: Config, kept?: KeptTlsFiles): string | undefined {
  return usedTlsGroups(config)
    .map((group) => {
      const plan = planTls(config, group)
      return findValidityProblem(plan, readTlsFiles(plan, kept?.[group]).certificateTexts)
    })
    .find(Boolean)
}

/** A text that changes whenever one of the files does. */
export function stampOf(plan: TlsPlan): string {
  const stamps = filesOf(plan).map((file) => {
    try {
      const { ctimeMs, size, ino } = statSync(file)
      return [ctimeMs, size, ino]
    } catch {
      return 'missing'
    }
  })
  return stamps.join()
}

function groupsOf({ groups = [] }: TlsPlan): readonly string[] {
  const unknown = groups.find((group) => !isAvailable(group))
  if (unknown !== undefined)
    throw new Error(
      `ssl_options.supported_groups has '${unknown}', which this Node.js does not offer`,
    )
  return groups.length > 0 ? groups : cheapGroups()
}

function readKeyPair(plan: KeyPairPlan, common: SecureContextOptions, read: ReadFile): KeyPair {
  const { certFile, keyFile, passphrase } = plan
  const [cert, key] = [read(certFile), read(keyFile)]
  const certificate = checkKeyPair(plan, cert, key)
  const options = { ...common, cert, key, passphrase }
  const context = explainedContext(certFile, () => createSecureContext(options))
  return { certFile, certificate, options, context }
}

/**
 * The limits on handshakes need the event `keylog`. A server of Node.js 26.9 turns that on only for its main context,
 * and loses it if a client sends a second hello for an SNI host. (26.15 does not.) A client's socket turns it on for
 * any context.
 */
function withKeyLog(pair: KeyPair): KeyPair {
  new TLSSocket(new Socket(), { secureContext: pair.context }).on('keylog', () => {}).destroy()
  return pair
}
