// The OpenAPI document, and the page that is made of it. That answers are as it says is tested with the table
// of requests in facts.long.test.ts.

import { Validator } from '@seriousme/openapi-schema-validator'
import { expect, it } from 'vitest'
import { chapters } from '../../../gateways/http/openapi/document.ts'
import { adminOf } from '../../support/api-accounts.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'

interface Operation {
  readonly operationId: string
  readonly summary: string
}

describeBrokers(
  'the description of the HTTP API',
  (use) => {
    const read = async (): Promise<{ paths: Record<string, Record<string, Operation>> }> =>
      (await adminOf(use()).send('GET', '/openapi.json', undefined, { authorization: '' })).body

    it('has every endpoint, and no other: gateways/http/openapi/chapters/ describes them', async () => {
      const { paths } = await read()
      const found = Object.entries(paths).flatMap(([path, operations]) =>
        Object.entries(operations).map(([method, { operationId, summary }]) => ({
          key: `${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/g, ':$1')}`,
          operationId,
          summary,
        })),
      )
      const described = chapters.flatMap(({ operations }) => Object.keys(operations))
      expect(found.filter(({ summary }) => summary === '').map(({ key }) => key)).toEqual([])
      expect(found.map(({ key }) => key).sort()).toEqual(described.sort())
      expect(new Set(found.map(({ operationId }) => operationId)).size).toBe(found.length)
    })

    it('can be read in a browser, which loads nothing else', async () => {
      const { broker } = use()
      const response = await fetch(`http://${broker.host}:${broker.portOf('http')}/api/`)
      expect(response.url).toMatch(/\/api\/index\.html$/)
      const policy = response.headers.get('content-security-policy')
      expect(policy).toContain("default-src 'none'")
      expect(policy).not.toContain('unsafe')
      const page = await response.text()
      expect(page).toContain(
        '<code>/api/queues/{vhost}/{queue}</code> <span>Declares a queue</span>',
      )
      expect(page).not.toMatch(/<script|\bstyle=|undefined|\[object/)
    })

    it('is valid OpenAPI', async () => {
      const result = await new Validator().validate(await read())
      expect(result).toMatchObject({ valid: true })
    })
  },
  { listen: ['http'], warrenOnly: true, profiles: CORE_PROFILES.slice(0, 1) },
)
