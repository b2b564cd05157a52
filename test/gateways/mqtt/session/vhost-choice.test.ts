import { expect, test, vi } from 'vitest'
import { VhostChoice } from '../../../../gateways/mqtt/session/vhost-choice.ts'
import type { GatewayPort } from '../../../../shared/bus/gateway-port.ts'

test.each([
  ['spiffe://example.com/device', '/', 'spiffe://example.com/device'],
  ['urn:device:7', '/', 'urn:device:7'],
  ['shop:ada', 'shop', 'ada'],
])('the certificate of %s enters %s as %s', (name, vhost, user) => {
  const port = {
    command: (_: unknown, answer: (parameters: object) => void) => answer({ items: [] }),
  }
  const done = vi.fn()
  new VhostChoice(port as unknown as GatewayPort, { now: () => 1, wall: () => 1 }, '/').choose(
    name,
    1883,
    true,
    done,
  )
  expect(done).toHaveBeenCalledWith(vhost, user)
})
