// Which certificate files a node uses, and when what they contain expires.

import { X509Certificate } from 'node:crypto'
import type { Config } from './config/schema.ts'
import { usesTls } from './config/services.ts'

/** Operators are warned this long before a certificate expires. */
export const expiryNoticeMs: number = 30 * 86_400_000

/** The files with the certificates that the node shows to clients. */
export function serverCertificateFiles(config: Config): string[] {
  if (!usesTls(config)) return []
  const further = config['ssl_options.sni_hosts'].map(({ certfile }) => certfile)
  return [config['ssl_options.certfile'], ...further]
}

/** Those, and the file with the authorities that client certificates are checked against. */
export function certificateFiles(config: Config): string[] {
  const authorities = config['ssl_options.cacertfile']
  const areUsed = usesTls(config) && config['ssl_options.verify'] === 'verify_peer'
  return [
    ...serverCertificateFiles(config),
    ...(areUsed && authorities !== '' ? [authorities] : []),
  ]
}

export function pemBlocks(text: string, label: 'CERTIFICATE' | 'X509 CRL'): string[] {
  return text.match(new RegExp(`-----BEGIN ${label}-----.+?-----END ${label}-----`, 'gs')) ?? []
}

/** When each certificate of a PEM file expires, in milliseconds since 1970. */
export function expiriesIn(text: string): number[] {
  return pemBlocks(text, 'CERTIFICATE').map((pem) => Date.parse(new X509Certificate(pem).validTo))
}
