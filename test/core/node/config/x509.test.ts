import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { deriveKey } from '../../../../core/cluster/node/cluster-plan.ts'
import { Authority } from '../../../../core/node/config/x509.ts'

const secret = 'a secret of the test cluster'
/** What a node of the release 0.1.0 made of that secret: its authority, and its own certificate for 127.0.0.1. */
const releasedAuthority = `-----BEGIN CERTIFICATE-----
MIIBmzCCAUGgAwIBAgIQAWhuYVYc06Gp4FddxvOlaTAKBggqhkjOPQQDAjAcMRow
GAYDVQQDDBFXYXJyZW4gY2x1c3RlciBDQTAgFw03MDAxMDEwMDAwMDBaGA85OTk5
MTIzMTIzNTk1OVowHDEaMBgGA1UEAwwRV2FycmVuIGNsdXN0ZXIgQ0EwWTATBgcq
hkjOPQIBBggqhkjOPQMBBwNCAAQZ5/sIyeXa9FUNdaR7vebppcrsjsOGZGey1iHB
eem++E8kSYftvcji5nkIOeCnpYgkwmdt04ceb3zPthETA6UCo2MwYTAdBgNVHQ4E
FgQUGQmWE/qyffY9A9VLG/BvMH4wNZowHwYDVR0jBBgwFoAUGQmWE/qyffY9A9VL
G/BvMH4wNZowDwYDVR0TAQH/BAUwAwEB/zAOBgNVHQ8BAf8EBAMCAgQwCgYIKoZI
zj0EAwIDSAAwRQIhAJUYcS/dGDbRkJJ3Hq5PofATw+q9yG4O0d3/o3kidHdYAiBN
muxzKDPoGqZW832l5uv0rODxJ/Iml2HrDQ/D+bdfiQ==
-----END CERTIFICATE-----
`
const releasedPeer = `-----BEGIN CERTIFICATE-----
MIIBnzCCAUWgAwIBAgIQAeMx7b6FlRdsdzZFXjgjLzAKBggqhkjOPQQDAjAcMRow
GAYDVQQDDBFXYXJyZW4gY2x1c3RlciBDQTAgFw03MDAxMDEwMDAwMDBaGA85OTk5
MTIzMTIzNTk1OVowETEPMA0GA1UEAwwGV2FycmVuMFkwEwYHKoZIzj0CAQYIKoZI
zj0DAQcDQgAEs8STnOGp3fBkM63x5So8b10Z/aRBzPqAchNPbpKKNj1CgihYRiAO
SJ1zhO6fuy5Oxa193bjrhmRz2yPpseR5jKNyMHAwHQYDVR0OBBYEFFFCVr8eIqM2
Uo3V4cvtZkC8P10VMB8GA1UdIwQYMBaAFBkJlhP6sn32PQPVSxvwbzB+MDWaMB0G
A1UdJQQWMBQGCCsGAQUFBwMBBggrBgEFBQcDAjAPBgNVHREECDAGhwR/AAABMAoG
CCqGSM49BAMCA0gAMEUCIQCRLPtVe7kcPJLay+AvJG3AKcFQCxY3+5Oq9WuWH7Dj
EgIgFyI8NmSIYbSuWOtK753eiuotH4evIANBtfbZGQk59Ho=
-----END CERTIFICATE-----
`

const authority = Authority.forCluster(deriveKey({ 'cluster.secret': secret }, 'routes'))

test("a cluster's authority is that of the release, but for its serial number and signature", () => {
  const [ours, released] = [authority.certificate, releasedAuthority].map((pem) =>
    // From the signature's algorithm to the last extension: names, validity, key and usage.
    new X509Certificate(pem).raw.toString('hex', 31, 329),
  )
  expect(ours).toBe(released)
  const peer = new X509Certificate(releasedPeer)
  const issuer = new X509Certificate(authority.certificate)
  expect([peer.checkIssued(issuer), peer.verify(issuer.publicKey)]).toEqual([true, true])
})

test("a node of the release accepts a new node's certificate, as a server and as a client", async () => {
  const { certificate: cert, key } = authority.forPeer('127.0.0.1')
  const options = { cert, key, ca: releasedAuthority }
  const server = createServer({ ...options, requestCert: true }, (socket) => socket.end('accepted'))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as { port: number }
  expect(String(await connect({ ...options, host: '127.0.0.1', port }).toArray())).toBe('accepted')
})

test('a certificate names its hosts and its user as they were given', () => {
  const development = Authority.forDevelopment(9999)
  const hosts = ['mq.example', '10.0.0.1', '::1', 'fe80::1%eth0', '::ffff:1.2.3.4']
  expect(new X509Certificate(development.forServer(hosts).certificate).subjectAltName).toBe(
    'DNS:mq.example, IP Address:10.0.0.1, IP Address:0:0:0:0:0:0:0:1, IP Address:FE80:0:0:0:0:0:0:1, IP Address:0:0:0:0:0:FFFF:102:304',
  )
  const client = new X509Certificate(development.forClient('Zoë 山田').certificate)
  expect(client.subject).toBe('CN=Zoë 山田')
  expect(Math.round((+client.validToDate - Date.now()) / 86_400_000)).toBe(9999)
})
