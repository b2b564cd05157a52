// A throw-away certificate authority with a server and a client certificate, made by openssl.

import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** In milliseconds since 1970. */
type Validity = readonly [from: number, to: number]

export interface Certificates {
  readonly caFile: string
  readonly serverCertFile: string
  readonly serverKeyFile: string
  readonly ca: Buffer
  readonly clientCert: Buffer
  readonly clientKey: Buffer
  /** A client certificate of an authority that the server does not know. */
  readonly strangerCert: Buffer
  readonly strangerKey: Buffer
  /** Writes the lists of both authorities into one file, and returns its path. */
  writeRevocations(isClientRevoked: boolean, validity?: Validity): string
  /** An OCSP response for a day, which says that this certificate is good. */
  ocspResponse(name: 'server' | 'client'): Buffer
  remove(): void
}

const clientAlternativeNames = 'DNS:client.test,URI:urn:first,URI:urn:second'

/** Makes everything new; `clientName` is the common name of the client certificate. */
export function makeCertificates(clientName: string): Certificates {
  const dir = mkdtempSync(join(tmpdir(), 'warren-certificates-'))
  const file = (name: string): string => join(dir, name)
  const openssl = (...args: string[]): Buffer =>
    execFileSync('openssl', args, { cwd: dir, stdio: 'pipe' })
  const authority = (name: string): void => {
    const subject = `/CN=${name}`
    openssl(
      'req',
      '-x509',
      ...NEW_KEY,
      '-keyout',
      `${name}.key`,
      '-out',
      `${name}.pem`,
      '-subj',
      subject,
    )
  }
  const signed = (name: string, issuer: string, subject: string, extensions: string): void => {
    writeFileSync(file(`${name}.ext`), extensions)
    openssl('req', ...NEW_KEY, '-keyout', `${name}.key`, '-out', `${name}.csr`, '-subj', subject)
    const request = ['-req', '-in', `${name}.csr`, '-extfile', `${name}.ext`, '-days', '2']
    const by = ['-CA', `${issuer}.pem`, '-CAkey', `${issuer}.key`, '-CAcreateserial']
    openssl('x509', ...request, ...by, '-out', `${name}.pem`)
  }
  authority('authority')
  authority('other')
  const clientUse = 'extendedKeyUsage=clientAuth'
  signed('server', 'authority', '/CN=localhost', 'subjectAltName=DNS:localhost,IP:127.0.0.1')
  signed(
    'client',
    'authority',
    `/O=test/CN=${clientName}`,
    `${clientUse}\nsubjectAltName=${clientAlternativeNames}`,
  )
  signed('stranger', 'other', `/O=test/CN=${clientName}`, clientUse)
  return {
    caFile: file('authority.pem'),
    serverCertFile: file('server.pem'),
    serverKeyFile: file('server.key'),
    ca: readFileSync(file('authority.pem')),
    clientCert: readFileSync(file('client.pem')),
    clientKey: readFileSync(file('client.key')),
    strangerCert: readFileSync(file('stranger.pem')),
    strangerKey: readFileSync(file('stranger.key')),
    writeRevocations: (isClientRevoked, [from, to] = [Date.now(), Date.now() + 86_400_000]) => {
      writeFileSync(
        file('ca.conf'),
        '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256',
      )
      writeFileSync(file('index'), '')
      const ca = (name: string, ...args: string[]): Buffer =>
        openssl(
          'ca',
          '-config',
          'ca.conf',
          '-cert',
          `${name}.pem`,
          '-keyfile',
          `${name}.key`,
          ...args,
        )
      if (isClientRevoked) ca('authority', '-revoke', 'client.pem')
      const times = ['-crl_lastupdate', timeOf(from), '-crl_nextupdate', timeOf(to)]
      const lists = ['other', 'authority'].map((name) => ca(name, '-gencrl', ...times))
      writeFileSync(file('crl.pem'), Buffer.concat(lists))
      return file('crl.pem')
    },
    ocspResponse: (name) => {
      const { serialNumber } = new X509Certificate(readFileSync(file(`${name}.pem`)))
      writeFileSync(file('issued'), `V\t491231000000Z\t\t${serialNumber}\tunknown\t/CN=${name}\n`)
      const responder = ['-index', 'issued', '-CA', 'authority.pem', '-ndays', '1']
      const signer = ['-rsigner', 'authority.pem', '-rkey', 'authority.key']
      const asked = ['-issuer', 'authority.pem', '-cert', `${name}.pem`, '-no_nonce', '-noverify']
      openssl('ocsp', ...responder, ...signer, ...asked, '-respout', 'ocsp.der')
      return readFileSync(file('ocsp.der'))
    },
    remove: () => rmSync(dir, { recursive: true, force: true }),
  }
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().replaceAll(/[-T:]|\.\d+/g, '')
}

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
