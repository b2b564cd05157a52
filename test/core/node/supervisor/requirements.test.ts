import { expect, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { unmetRequirements } from '../../../../core/node/supervisor/requirements.ts'

test('a certificate that is not there is told with its key and path', () => {
  const set = [
    'listeners.ssl.default=5671',
    'ssl_options.certfile=/nowhere/cert.pem',
    'ssl_options.keyfile=/nowhere/key.pem',
  ]
  expect(unmetRequirements(loadConfig({ env: {}, set }).config)).toEqual([
    'ssl_options.certfile: /nowhere/cert.pem: no such file',
    'ssl_options.keyfile: /nowhere/key.pem: no such file',
  ])
})
