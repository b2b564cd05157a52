// The name of a broker's links, when its data directory moves to another host.

import { hostname } from 'node:os'
import { expect, it } from 'vitest'
import type { LinkHost } from '../../gateways/host/link-host.ts'
import { lastingName } from '../../gateways/links/runtime/lasting-name.ts'
import { pack } from '../../shared/bus/control.ts'

it('the default name outlasts its host, and one that is set wins', async () => {
  let stored: unknown
  const request = (
    _: number,
    op: { rows?: [unknown[]] },
    sink: { onReply(reply: object): void },
  ) => {
    stored = op.rows?.[0][1] ?? stored
    sink.onReply({ values: [stored] })
  }
  const startAs = (name: string) => {
    const host = { settings: { cluster_name: name }, port: { request }, flushSoon: () => undefined }
    return lastingName(host as unknown as LinkHost)
  }
  const usual = `warren@${hostname()}`
  expect(await startAs(usual)).toBe(usual)
  expect(stored).toEqual(Buffer.from(pack({ name: usual })))
  stored = pack({ name: 'warren@earlier' })
  expect(await startAs(usual)).toBe('warren@earlier')
  expect(await startAs('north')).toBe('north')
})
