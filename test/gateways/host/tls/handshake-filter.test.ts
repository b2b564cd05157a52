// What real clients send, and TLS 1.3, is in tls-server.long.test.ts.

import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { rootCertificates } from 'node:tls'
import { expect, test } from 'vitest'
import { checkChain } from '../../../../gateways/host/tls/chain-limits.ts'
import { HandshakeFilter } from '../../../../gateways/host/tls/handshake-filter.ts'
import { makeChain } from '../../../support/made-up-chains.ts'

const derOf = (pem = ''): Buffer => new X509Certificate(pem).raw
const withKey = (type: string): Buffer => derOf(makeChain(type).certificates[0])
const curves = ['P-256', 'P-384', 'P-521', 'secp256k1', 'brainpoolP384r1']

test('the usual keys are allowed, and those of all public authorities', () => {
  const types = [
    ...curves.map((curve) => `EC ec_paramgen_curve:${curve}`),
    'ED25519',
    'ED448',
    'RSA-PSS rsa_keygen_bits:1024',
  ]
  for (const certificate of [...types.map(withKey), ...rootCertificates.map(derOf)])
    expect(() => checkChain([certificate])).not.toThrow()
})

test.each([
  ['EC ec_paramgen_curve:P-256 ec_param_enc:explicit', 'not allowed'],
  ['EC ec_paramgen_curve:P-224', 'not allowed'],
  ['RSA rsa_keygen_bits:1024 rsa_keygen_pubexp:0x10000000000000001', 'too large an exponent'],
])('a key of %s is refused', (type, reason) => {
  expect(() => checkChain([withKey(type)])).toThrow(reason)
})

test.each([
  ['name constraints', ['subjectAltName=URI:a://b', 'nameConstraints=excluded;URI:c']],
  ['distribution points', ['crlDistributionPoints=URI:a']],
])('some %s are allowed, but not thousands', (reason, extensions) => {
  const check = (count: number): void => {
    const repeated = extensions.map((text) => text + `,${text.split('=')[1]}`.repeat(count))
    checkChain(makeChain('ED25519', 3, repeated).certificates.map(derOf))
  }
  expect(() => check(20)).not.toThrow()
  expect(() => check(2000)).toThrow(reason)
})

test('a certificate that is cut off, or has an open length, is refused', () => {
  const whole = derOf(rootCertificates[0])
  const open = Buffer.concat([Buffer.of(0x30, 0x80), whole.subarray(4), Buffer.alloc(2)])
  for (const bytes of [open, ...[0, 1, 3, 100].map((size) => whole.subarray(0, size))])
    expect(() => checkChain([bytes])).toThrow('not in DER format')
})

const record = (type: number, ...body: number[]): Buffer =>
  Buffer.of(type, 3, 3, 0, body.length, ...body)
/** A message with one certificate, which is only the byte 9. */
const message = [11, 0, 0, 7, 0, 0, 4, 0, 0, 1, 9]
const newFilter = (): HandshakeFilter =>
  new HandshakeFilter({
    getProtocol: () => 'TLSv1.3',
    getCipher: () => ({ standardName: 'TLS_AES_128_GCM_SHA256' }),
  } as TLSSocket)

test('the end of a refused message never passes, however it is cut', () => {
  const filter = newFilter()
  const bytes = Buffer.concat(message.map((byte) => record(22, byte)))
  const passed = [...bytes.subarray(0, -1)].map((byte) => filter.filter(Buffer.of(byte)))
  expect(Buffer.concat(passed)).toEqual(bytes.subarray(0, -6))
  expect(() => filter.filter(bytes.subarray(-1))).toThrow('not in DER format')
})

test.each([
  ['in the record of the hello', [record(22, 1, 0, 0, 0, ...message)]],
  ['behind an empty change of cipher', [record(20), record(22, ...message)]],
  ['around a change of cipher', [record(22, 11), record(20, 1), record(22, ...message.slice(1))]],
  ['behind a Finished that is not encrypted', [record(22, 20, 0, 0, 0), record(22, ...message)]],
  ['by compression', [record(22, 25, 0, 0, 0)]],
])('certificates cannot hide %s', (_, records) => {
  expect(() => newFilter().filter(Buffer.concat(records))).toThrow(/malformed|DER/)
})

test('a record that cannot be decrypted does not pass', () => {
  const filter = newFilter()
  expect(filter.filter(record(23, 1))).toHaveLength(0)
  filter.secret = Buffer.alloc(32)
  expect(filter.filter(Buffer.concat([record(23), record(23, ...Buffer.alloc(40))]))).toHaveLength(
    0,
  )
})

test('early data is skipped in records of the size of a packet, but not in thousands', () => {
  const filter = newFilter()
  filter.secret = Buffer.alloc(32)
  const records = (count: number): Buffer => Buffer.concat(Array(count).fill(record(23)))
  expect(filter.filter(records(16))).toHaveLength(0)
  expect(() => filter.filter(records(3000))).toThrow('cannot be decrypted')
})
