import { expect, test } from 'vitest'
import { planListeners } from '../../../gateways/host/listener-plan.ts'
import { certificateFiles } from '../../../shared/certificates.ts'
import { configOf } from '../login/settings.ts'

test('a listener with a certificate of its own takes nothing from ssl_options', () => {
  const common = ['certfile=a', 'keyfile=a.key', 'cacertfile=ca', 'verify=verify_peer']
  const own = ['port=1', 'ip=::1', 'certfile=b', 'keyfile=b.key', 'versions.1=tlsv1.3']
  const config = configOf(
    ...common.map((each) => `ssl_options.${each}`),
    ...own.map((each) => `management.ssl.${each}`),
    'prometheus.ssl.port=2',
  )
  expect(planListeners(config, 'http', [], false).filter(({ tls }) => tls)).toMatchObject([
    { host: '::1', tls: { certFile: 'b', caFile: '', verifyPeer: false, minVersion: 'TLSv1.3' } },
    { host: '', tls: { certFile: 'a', caFile: 'ca', requirePeer: true, minVersion: 'TLSv1.2' } },
  ])
  expect(certificateFiles(config)).toEqual(['b', 'a', 'ca'])
})

test.each([
  [['management.ssl.verify=verify_peer'], 'needs management.ssl.certfile'],
  [['web_mqtt.ssl.versions.1=tlsv1.3'], 'needs web_mqtt.ssl.certfile'],
  [['web_stomp.ssl.ciphers.1=a'], 'needs web_stomp.ssl.certfile'],
  [['management.ssl.port=1', 'management.ssl.certfile=a'], 'and management.ssl.keyfile'],
  [['ssl_options.verify=verify_peer', 'auth_mechanisms.1=EXTERNAL'], 'any public authority'],
])('%j stop the start', (settings, problem) => {
  expect(() => configOf(...settings)).toThrow(problem)
})
