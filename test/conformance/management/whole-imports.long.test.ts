// An import is whole or nothing, and does what its plan has shown: by the HTTP API and by the command line.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { main, runWarren } from '../../support/run-warren.ts'
import { eventually } from '../../support/wait.ts'

const vhost = 'whole'
const all = { configure: '.*', write: '.*', read: '.*' }
const good = {
  users: [{ name: 'clerk', password: 'secret', tags: [] }],
  vhosts: [{ name: vhost }],
  permissions: ['clerk', 'guest'].map((user) => ({ user, vhost, ...all })),
  exchanges: [{ vhost, name: 'events', type: 'topic' }],
  queues: [{ vhost, name: 'orders' }],
  bindings: [{ vhost, source: 'events', destination: 'orders', routing_key: '#' }],
}
const policy = (definition: object) => ({ vhost, name: 'p', pattern: '.*', definition })
const queue = (name: string, table: object = {}) => ({ vhost, name, arguments: table })
const binding = (source: string, destination: string) => ({ vhost, source, destination })

/** A list, an entry with one fault, and what is said about it. */
const faults: readonly (readonly [string, object, RegExp])[] = [
  ['policies', policy({ 'message-ttl': '60000' }), /^policy 'p' .*60000/],
  ['policies', { ...policy({ 'max-lenght': 5 }), name: 'q' }, /^policy 'q' .*max-lenght/],
  ['policies', { ...policy({ expires: 5 }), name: 'r', pattern: '(' }, /^policy 'r' .*pattern/],
  ['queues', queue('a', { 'x-message-ttl': '60000' }), /^queue 'a' .*x-message-ttl/],
  ['queues', queue('b', { 'x-max-lenght': 5 }), /^queue 'b' .*did you mean 'x-max-length'/],
  ['queues', { ...queue('c'), durable: 'yes' }, /'c': durable should be true or false/],
  ['queues', { ...queue('d'), vhost: 'nowhere' }, /^queue 'd' in vhost 'nowhere': .*not found/],
  ['exchanges', { vhost, name: 'x', type: 'topik' }, /^exchange 'x' .*'topik'/],
  [
    'exchanges',
    { vhost, name: 'y', type: 'direct', arguments: { 'x-alternate-exchange': 'events' } },
    /^exchange 'y' .*did you mean 'alternate-exchange'/,
  ],
  ['permissions', { user: 'nobody', vhost, ...all }, /no user 'nobody'/],
  ['permissions', { user: 'clerk', vhost: 'nowhere', ...all }, /no vhost 'nowhere'/],
  ['bindings', binding('events', 'ordres'), /no queue 'ordres'/],
  ['bindings', binding('amq.topik', 'orders'), /no exchange 'amq.topik'/],
  ['users', { name: 'u', password_hash: 'my secret!' }, /^user 'u': password_hash is not base64/],
  [
    'users',
    { name: 'v', additional_passwords: [{ name: 'old', password_hash: '$2a$04' }] },
    /^user 'v': .*'old' is not base64/,
  ],
  ['parameters', { vhost, component: 'shovel', name: 's', value: {} }, /^shovel 's' /],
  [
    'parameters',
    { vhost: 'absent', component: 'vhost-limits', name: 'limits', value: { 'max-queues': 1 } },
    /no vhost 'absent'/,
  ],
  ['polices', policy({ expires: 5 }), /did you mean 'policies'/],
]

function goodWith(entries: readonly (readonly [string, object, ...unknown[]])[]): object {
  const file: Record<string, object[]> = structuredClone(good)
  for (const [list, entry] of entries) file[list] = [...(file[list] ?? []), entry]
  return file
}

describeBrokers(
  'a definitions file',
  (use) => {
    const start = (): HttpApi => {
      const api = new HttpApi(use().broker)
      onTestFinished(async () => {
        for (const path of [`/vhosts/${vhost}`, '/users/clerk']) await api.delete(path)
      })
      return api
    }
    const faultsOf = async (api: HttpApi, file: object, query = ''): Promise<string[]> => {
      const before = await api.text('/definitions')
      const planned = await api.post(`/definitions?plan=true${query}`, file)
      const imported = await api.post(`/definitions?${query}`, file)
      expect([planned.status, imported.status]).toEqual([400, 400])
      expect(planned.body).toEqual(imported.body)
      expect(await api.text('/definitions')).toBe(before)
      const lines = imported.body.reason.split('\n')
      expect(lines.pop()).toBe('Nothing was changed.')
      return lines
    }
    const environment = () => {
      const { broker } = use()
      const port = String(broker.portOf('http'))
      return { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: port, XDG_CONFIG_HOME: '/nowhere' }
    }
    const warren = (file: object | string, ...line: string[]) =>
      runWarren(line, {
        env: environment(),
        input: typeof file === 'string' ? file : JSON.stringify(file),
      })
    const queuesOf = async (api: HttpApi): Promise<string[]> =>
      (await api.get(`/queues/${vhost}`)).body.map(({ name }: { name: string }) => name)

    it.each(faults)('with a fault in %s changes nothing: %j', async (list, entry, expected) => {
      const lines = await faultsOf(start(), goodWith([[list, entry]]))
      expect(lines).toEqual([expect.stringMatching(expected)])
    })

    it('has all its faults named at once, and none that only follows from another', async () => {
      const followers = [
        ['bindings', binding('x', 'orders')],
        ['bindings', binding('events', 'a')],
        ['permissions', { user: 'u', vhost, ...all }],
      ] as const
      const lines = await faultsOf(start(), goodWith([...faults, ...followers]))
      expect(lines).toHaveLength(faults.length)
      for (const [, , expected] of faults)
        expect(lines).toContainEqual(expect.stringMatching(expected))
    })

    it('has all faults of one policy and of one queue named', async () => {
      const entries = [
        ['policies', policy({ 'message-ttl': '60000', expires: 0, 'max-lenght': 5 })],
        ['queues', queue('a', { 'x-message-ttl': '1', 'x-max-length': -1, 'x-max-age': '1D' })],
      ] as const
      expect(await faultsOf(start(), goodWith(entries))).toEqual([
        expect.stringMatching(/expires.*message-ttl.*max-lenght/),
        expect.stringMatching(/x-message-ttl.*x-max-length.*x-max-age/),
      ])
    })

    it('is refused if it would exceed a limit, unless it raises that limit', async () => {
      const api = start()
      await api.post('/definitions', {
        ...good,
        vhosts: [{ name: vhost, limits: { 'max-queues': 2 } }],
      })
      const queues = [queue('second'), queue('third')]
      expect(await faultsOf(api, { queues })).toEqual([
        expect.stringMatching(/^queue 'third' .*limit .*\(2\) is reached/),
      ])
      const vhosts = [{ name: vhost, limits: { 'max-queues': 3 } }]
      expect((await api.post('/definitions', { vhosts, queues })).status).toBe(204)
      expect(await queuesOf(api)).toEqual(['orders', 'second', 'third'])
    })

    it('is refused if it would delete a protected vhost', async () => {
      const api = start()
      const { vhosts } = (await api.get('/definitions')).body
      await api.put(`/vhosts/${vhost}`, { protected_from_deletion: true })
      const lines = await faultsOf(api, { vhosts: [...vhosts, { name: 'new' }] }, '&prune=true')
      expect(lines).toEqual([expect.stringContaining('protected from deletion')])
      await api.delete(`/vhosts/${vhost}/deletion/protection`)
    })

    it('that a broker has exported is restored with the odd arguments of its clients', async () => {
      const api = start()
      await api.post('/definitions', good)
      await api.put(`/queues/${vhost}/odd`, { arguments: { 'max-length': 5 } })
      const exported = (await api.get(`/definitions/${vhost}`)).body
      await api.delete(`/queues/${vhost}/odd`)
      const { body } = await api.post(`/definitions/${vhost}?background=true`, exported)
      expect(body.warnings).toEqual([expect.stringContaining("did you mean 'x-max-length'")])
      await eventually('it is there', async () => (await queuesOf(api)).includes('odd'))
    })

    it('that is empty or broken is refused with the cause', async () => {
      const api = start()
      const reason = async (text: string) => (await api.post('/definitions', text)).body.reason
      expect(await reason('')).toBe('the file is empty')
      expect(await reason(`{"queues": [${' '.repeat(200_000)}\n{},]}`)).toContain(
        'line 2, column 3',
      )
      for (const verb of ['apply', 'import_definitions']) {
        const { code, err } = await warren('queues:\n\t- name: a', verb, '-')
        expect({ code, err }).toEqual({ code: 65, err: expect.stringMatching(/line 2.*Tabs/) })
      }
    })

    it.each<[string, (api: HttpApi) => Promise<unknown>]>([
      ['a queue was declared', (api) => api.put(`/queues/${vhost}/late`)],
      [
        'a queue was declared again',
        (api) =>
          api.delete(`/queues/${vhost}/orders`).then(() => api.put(`/queues/${vhost}/orders`)),
      ],
    ])('deletes nothing by a plan from before %s', async (_, act) => {
      const api = start()
      const { vhosts } = (await api.get('/definitions')).body
      for (const [path, file] of [
        [`/definitions/${vhost}?prune=true`, { queues: [] }],
        ['/definitions?prune=true', { vhosts }],
      ] as const) {
        await api.post('/definitions', good)
        const planId = async () => (await api.post(`${path}&plan=true`, file)).body.id
        const shown = await planId()
        await act(api)
        const refused = await api.post(`${path}&plan_id=${shown}`, file)
        expect([refused.status, refused.body.error]).toEqual([409, 'plan_changed'])
        expect(await queuesOf(api)).toContain('orders')
        expect((await api.post(`${path}&plan_id=${await planId()}`, file)).status).toBe(204)
        expect((await api.get(`/queues/${vhost}/orders`)).status).toBe(404)
      }
    })

    it('keeps the id of its plan while clients come and go, and no other file has that id', async () => {
      const api = start()
      await api.post('/definitions', good)
      const path = `/definitions/${vhost}?prune=true`
      const file = { queues: [queue('new')] }
      const { id } = (await api.post(`${path}&plan=true`, file)).body
      await api.put(`/queues/${vhost}/passing`, { auto_delete: true })
      const other = { queues: [queue('new', { 'x-max-length': 1 })] }
      expect((await api.post(`${path}&plan_id=${id}`, other)).status).toBe(409)
      expect((await api.post(`${path}&plan_id=${id}`, file)).status).toBe(204)
      expect(await queuesOf(api)).toEqual(['new', 'passing'])
    })

    it('is applied with the truth about what has changed, and what differs and stays', async () => {
      const api = start()
      const file = { vhosts: good.vhosts, queues: [queue('orders')] }
      const outcome = (code: number, out: RegExp) => ({ code, out: expect.stringMatching(out) })
      expect(await warren(file, 'apply', '-')).toMatchObject(outcome(0, /has been changed/))
      expect(await warren(file, 'apply', '-')).toMatchObject(outcome(0, /Nothing was changed/))
      const differing = { queues: [queue('orders', { 'x-queue-type': 'stream' })] }
      expect(await warren(differing, 'apply', '-')).toMatchObject(
        outcome(1, /Nothing was changed\.\nThe broker still differs/),
      )
      expect(await warren(differing, 'import_definitions')).toMatchObject(
        outcome(0, /queue 'orders' .* differs from the file, and stays/),
      )
      const shorter = { queues: [queue('orders', { 'x-max-length': 1 })] }
      expect(await warren(shorter, 'apply', '-')).toMatchObject(outcome(0, /has been changed/))
      const byVerb = (...words: string[]) => warren({}, ...words, '-p', vhost)
      expect(await byVerb('alter_queue', 'orders', 'x-expires=5', '--preview')).toMatchObject(
        outcome(0, /is deleted with its messages.*Nothing was changed/s),
      )
      const words = ['x-queue-type=quorum', '{"x-max-length": null}']
      expect(await byVerb('alter_queue', 'orders', ...words)).toMatchObject(
        outcome(0, /Arguments: \{"x-queue-type":"quorum"\}/),
      )
      expect((await byVerb('forget_earlier_arguments', 'orders')).code).toBe(0)
      const { body } = await api.get(`/queues/${vhost}/orders`)
      expect([body.type, body.earlier_arguments]).toEqual(['quorum', undefined])
    })

    it('is applied by the id of an earlier plan only while that holds', async () => {
      const api = start()
      const file = { vhosts: good.vhosts }
      const [, id = ''] =
        /Plan id: (\w+)/.exec((await warren(file, 'apply', '-', '--plan')).out) ?? []
      expect((await warren(good, 'apply', '-', '--plan-id', id)).code).toBe(65)
      expect((await warren(file, 'apply', '-', '--plan-id', id)).code).toBe(0)
      expect(await queuesOf(api)).toEqual([])
    })

    it('is pruned at a terminal after a question, and no further than it said', async () => {
      const api = start()
      const { queues } = (await api.get('/definitions')).body
      await api.post('/definitions', good)
      const folder = mkdtempSync(join(tmpdir(), 'warren-prune-'))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      writeFileSync(join(folder, 'file.json'), JSON.stringify({ queues }))
      const prune = async (answer: string, meanwhile?: () => Promise<unknown>) => {
        const line = `'${process.execPath}' '${main}' apply file.json --prune`
        const env = { PATH: process.env['PATH'], ...environment() }
        const child = spawn('script', ['-qec', line, '/dev/null'], { cwd: folder, env })
        let shown = ''
        child.stdout.on('data', (chunk) => {
          shown += chunk
        })
        await eventually('it asks', () => shown.includes("Type 'delete'"))
        expect(shown).toContain(`- queue 'orders' in vhost '${vhost}'`)
        await meanwhile?.()
        child.stdin.write(`${answer}\n`)
        return (await once(child, 'exit'))[0]
      }
      expect(await prune('no')).toBe(1)
      expect(await prune('delete', () => api.put(`/queues/${vhost}/late`))).toBe(65)
      expect(await queuesOf(api)).toEqual(['late', 'orders'])
      expect(await prune('delete')).toBe(0)
      expect(await queuesOf(api)).toEqual([])
    })
  },
  { listen: ['http'], warrenOnly: true, profiles: CORE_PROFILES },
)
