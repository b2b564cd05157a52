// What operators are told of the encryption of a socket.

import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { CertificateFacts, TlsFacts } from '../client-facts.ts'
import { distinguishedName } from './certificate.ts'

/** Undefined for a socket without TLS. */
export function tlsFactsOf(socket: Socket): TlsFacts | undefined {
  if (!(socket instanceof TLSSocket)) return undefined
  return {
    version: socket.getProtocol() ?? '',
    cipher: socket.getCipher()?.standardName ?? '',
    certificate: certificateOf(socket),
  }
}

function certificateOf(socket: TLSSocket): CertificateFacts | undefined {
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return undefined
  const { issuer, serialNumber, subject, validFrom, validTo } = certificate
  return {
    subject: distinguishedName(subject) ?? '',
    issuer: distinguishedName(issuer) ?? '',
    serialNumber: serialNumber.replace(/^0+(?=.)/, ''),
    validFrom,
    validTo,
  }
}
