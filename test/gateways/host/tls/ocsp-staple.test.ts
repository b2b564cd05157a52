import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { OcspStaple } from '../../../../gateways/host/tls/ocsp-staple.ts'
import { makeCertificates } from '../../../support/certificates.ts'

const certificates = makeCertificates('app')
afterAll(() => certificates.remove())
const cwd = dirname(certificates.serverCertFile)
const certificate = new X509Certificate(readFileSync(certificates.serverCertFile))

function respond(state: string, options: string): Buffer {
  writeFileSync(
    join(cwd, 'issued'),
    state && `${state}\t${certificate.serialNumber}\tunknown\t/CN=s\n`,
  )
  const line = `ocsp -index issued -CA authority.pem -rsigner authority.pem -rkey authority.key -noverify
    -respout ocsp.der -issuer authority.pem ${options} -cert server.pem`
  execFileSync('openssl', line.split(/\s+/), { cwd, stdio: 'pipe' })
  return readFileSync(join(cwd, 'ocsp.der'))
}

const good = 'V\t491231000000Z\t'

test.each([
  ['has no next update', good, ''],
  ['names its responder by its key, and has no certificates', good, '-resp_key_id -resp_no_certs'],
  ['is about several certificates, by SHA-256', good, '-ndays 1 -sha256 -cert client.pem'],
  ['tells of a revocation', 'R\t491231000000Z\t260101000000Z,keyCompromise', '-ndays 1'],
  ['does not know the certificate', '', '-ndays 1'],
])('a response is stapled if it %s', (_, state, options) => {
  const response = respond(state, options)
  const onUnusable = vi.fn()
  expect(new OcspStaple(response, certificate, onUnusable).current()).toBe(response)
  expect(onUnusable).not.toHaveBeenCalled()
})

test('a response that is cut off is not stapled', () => {
  const onUnusable = vi.fn()
  const staple = new OcspStaple(respond(good, '').subarray(0, -9), certificate, onUnusable)
  expect(staple.current()).toBeUndefined()
  expect(onUnusable).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('no successful'))
})
