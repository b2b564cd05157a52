import type { IncomingMessage, ServerResponse } from 'node:http'
import { expect, test, vi } from 'vitest'
import { HttpRequests } from '../../../../gateways/host/http/http-requests.ts'
import type { GatewayStart } from '../../../../shared/bus/mail.ts'

type Owner = ConstructorParameters<typeof HttpRequests>[1]

test('statistics begin when the node serves, and the API is loaded once, with the first request', async () => {
  const handled = Promise.withResolvers<string>()
  const loadApp = vi.fn(async () => ({ handle: handled.resolve, close: () => {} }))
  const start = vi.fn(() => loadApp)
  const facts = { counters: [], node: {} } as unknown as GatewayStart
  const requests = new HttpRequests({ listeners: [], start }, {} as Owner, facts)
  requests.startService()
  expect(start).toHaveBeenCalledOnce()
  expect(loadApp).not.toHaveBeenCalled()
  for (const protocol of ['http', 'https'])
    requests.onRequest(protocol, {} as IncomingMessage, {} as ServerResponse)
  expect(await handled.promise).toBe('http')
  expect(start).toHaveBeenCalledOnce()
  expect(loadApp).toHaveBeenCalledOnce()
})
