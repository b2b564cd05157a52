// Definitions files through the HTTP API.

import { expect, it } from 'vitest'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'

describeBrokers(
  'definitions files',
  (use) => {
    it('move what one vhost has into another', async () => {
      const api = new HttpApi(use().broker)
      const [from, to] = [use().name('from'), use().name('to')]
      for (const vhost of [from, to]) await api.put(`/vhosts/${vhost}`)
      const arguments_ = { 'x-queue-type': 'quorum', 'x-delivery-limit': 3 }
      const queue = { name: 'orders', durable: true, auto_delete: false, arguments: arguments_ }
      const exchange = { name: 'events', type: 'topic', durable: true, auto_delete: false }
      const binding = { source: 'events', destination: 'orders', destination_type: 'queue' }
      const file = {
        exchanges: [exchange],
        queues: [queue],
        bindings: [{ ...binding, routing_key: '#', arguments: {} }],
        policies: [
          { name: 'p', pattern: '^o', 'apply-to': 'queues', definition: { expires: 9e5 } },
        ],
      }
      expect((await api.post(`/definitions/${from}`, file)).status).toBe(204)
      const exported = await api.get(`/definitions/${from}`)
      expect(exported.body).toMatchObject({ ...file, original_vhost_name: from })
      expect((await api.post(`/definitions/${to}`, exported.body)).status).toBe(204)
      const copy = await api.get(`/definitions/${to}`)
      for (const list of ['exchanges', 'queues', 'bindings', 'policies']) {
        expect(copy.body[list]).toEqual(exported.body[list])
      }
      const plan = await api.post(`/definitions/${to}?plan=true&prune=true`, exported.body)
      expect(plan.body).toMatchObject({ changes: [], summary: { unchanged: 4 } })
      for (const vhost of [from, to]) await api.delete(`/vhosts/${vhost}`)
    })

    it('carry the protection of a vhost from deletion', async () => {
      const api = new HttpApi(use().broker)
      const name = use().name('protected')
      const protect = (isOn: boolean) =>
        api.post('/definitions', {
          vhosts: [{ name, metadata: { protected_from_deletion: isOn } }],
        })
      await protect(true)
      expect((await api.get(`/definitions/${name}`)).body.metadata.protected_from_deletion).toBe(
        true,
      )
      expect((await api.delete(`/vhosts/${name}`)).status).toBe(412)
      await protect(false)
      expect((await api.delete(`/vhosts/${name}`)).status).toBe(204)
    })

    it('of the node are planned, imported, and delete what they lack if asked to', async () => {
      const api = new HttpApi(use().broker)
      const vhost = use().name('v')
      const queue = { vhost, durable: true, auto_delete: false, arguments: {} }
      const queues = ['a', 'b'].map((name) => ({ ...queue, name }))
      const whole = (await api.get('/definitions')).body
      const file = {
        ...whole,
        vhosts: [...whole.vhosts, { name: vhost }],
        queues: [...whole.queues, ...queues],
      }
      const planned = await api.post('/definitions/plan', file)
      expect(planned.body.summary).toMatchObject({ add: 3, change: 0, delete: 0, conflict: 0 })
      expect(planned.body.text).toContain(`+ queue 'a' in vhost '${vhost}'`)
      expect((await api.get(`/vhosts/${vhost}`)).status).toBe(404)
      expect((await api.post('/definitions', file)).status).toBe(204)
      const found = (await api.get('/definitions')).body.queues
      expect(found.filter((each: { vhost: string }) => each.vhost === vhost)).toHaveLength(2)

      const without = { vhosts: file.vhosts.slice(0, -1) }
      expect((await api.post('/all-configuration', without)).status).toBe(204)
      expect((await api.get(`/vhosts/${vhost}`)).status).toBe(200)
      expect((await api.post('/definitions?prune=true', without)).status).toBe(204)
      expect((await api.get(`/vhosts/${vhost}`)).status).toBe(404)
    })

    it('are refused with the name of what is wrong', async () => {
      const api = new HttpApi(use().broker)
      const reason = async (path: string, body: unknown): Promise<string> => {
        const answer = await api.post(path, body)
        return `${answer.status} ${answer.body.reason}`
      }
      expect(await reason('/definitions', [])).toMatch(/^400 .* has to be an object with lists/)
      expect(await reason('/definitions/nowhere', {})).toBe(
        "404 there is no virtual host 'nowhere'",
      )
      const lost = { queues: [{ name: 'q', vhost: 'nowhere', arguments: {} }] }
      expect(await reason('/definitions', lost)).toMatch(/^400 queue 'q' in vhost 'nowhere': /)
      expect(await reason('/definitions', { queues: [{ name: 'q' }] })).toMatch(/vhost is missing/)
    })

    it('are downloaded, and sent only if something has changed', async () => {
      const { host } = use().broker
      const url = `http://${host}:${use().broker.portOf('http')}/api/definitions`
      const authorization = `Basic ${Buffer.from('guest:guest').toString('base64')}`
      const first = await fetch(`${url}?download=node.json`, { headers: { authorization } })
      expect(first.headers.get('content-disposition')).toBe('attachment; filename=node.json')
      expect(await first.json()).toMatchObject({ rabbitmq_definition_format: 'cluster' })
      const headers = { authorization, 'if-none-match': first.headers.get('etag') ?? '' }
      expect((await fetch(url, { headers })).status).toBe(304)
      const channel = await use().channel()
      await channel.assertQueue(use().name('q'))
      expect((await fetch(url, { headers })).status).toBe(200)
      const bad = await fetch(`${url}?download=a%0d%0ab`, { headers: { authorization } })
      expect(bad.status).toBe(400)
    })

    it('may be YAML', async () => {
      const { broker } = use()
      const url = `http://${broker.host}:${broker.portOf('http')}/api/definitions/plan`
      const authorization = `Basic ${Buffer.from('guest:guest').toString('base64')}`
      const body = 'vhosts:\n  - name: yaml\n    tags: [eu, test]\n'
      const answer = await fetch(url, { method: 'POST', headers: { authorization }, body })
      expect(await answer.json()).toMatchObject({
        changes: [{ action: 'add', what: "vhost 'yaml'" }],
      })
    })

    it('come from the forms of browsers, which are led to a page of the same server', async () => {
      const { broker } = use()
      const url = `http://${broker.host}:${broker.portOf('http')}/api/definitions`
      const authorization = `Basic ${Buffer.from('guest:guest').toString('base64')}`
      const vhost = use().name('v')
      const send = (redirect: string): Promise<Response> => {
        const body = new FormData()
        body.set('file', new Blob([JSON.stringify({ vhosts: [{ name: vhost }] })]), 'node.json')
        body.set('redirect', redirect)
        return fetch(url, { method: 'POST', headers: { authorization }, body, redirect: 'manual' })
      }
      const answer = await send('../#/import-succeeded')
      expect([answer.status, answer.headers.get('location')]).toEqual([
        303,
        '../#/import-succeeded',
      ])
      for (const away of ['https://evil.example', '//evil.example', '\\\\evil.example']) {
        expect((await send(away)).status).toBe(204)
      }
      expect((await new HttpApi(broker).delete(`/vhosts/${vhost}`)).status).toBe(204)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES },
)
