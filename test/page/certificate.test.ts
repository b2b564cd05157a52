// The login of the page by a client certificate.

import { expect, it, onTestFinished } from 'vitest'
import { connectBrowser } from '../support/browser-pool.ts'
import { makeCertificates } from '../support/certificates.ts'
import { createBroker } from '../support/embedded.ts'
import { freePort } from '../support/free-port.ts'
import { chromiumPath } from '../support/tools.ts'

it.runIf(chromiumPath)(
  'a certificate logs in, and the form of a link reads it without its secret',
  async () => {
    const certificates = makeCertificates('guest')
    onTestFinished(certificates.remove)
    const address = `127.0.0.1:${await freePort()}`
    const value = { uri: 'amqp://u:s3cret@h' }
    const broker = await createBroker({
      definitions: {
        parameters: [{ vhost: '/', component: 'federation-upstream', name: 'up', value }],
      },
      settings: {
        'management.ssl.local': address,
        'management.ssl_cert_login': 'true',
        ssl_cert_login_from: 'common_name',
        'ssl_options.verify': 'verify_peer',
        'ssl_options.fail_if_no_peer_cert': 'false',
        'ssl_options.cacertfile': certificates.caFile,
        'ssl_options.certfile': certificates.serverCertFile,
        'ssl_options.keyfile': certificates.serverKeyFile,
      },
    })
    onTestFinished(broker.close)
    const browser = await connectBrowser()
    onTestFinished(() => browser.close())
    const origin = `https://${address}`
    const clientCertificates = [
      { origin, cert: certificates.clientCert, key: certificates.clientKey },
    ]
    const page = await browser.newPage({ ignoreHTTPSErrors: true, clientCertificates })
    await page.goto(`${origin}/#/parameters`)
    await page.getByRole('button', { name: 'Use my certificate' }).click()
    await page
      .getByRole('region', { name: 'Runtime parameters' })
      .getByRole('button', { name: 'Change' })
      .last()
      .click()
    const shown = await page.getByRole('textbox', { name: 'Value' }).inputValue()
    expect(JSON.parse(shown)).toEqual({ uri: 'amqp://u:********@h' })
  },
)
