// A migration as operators see it: the plan, the refusals, the status and the command line.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'amqplib'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../../support/broker.ts'
import { startNode, startWarren } from '../../support/broker.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { drain } from '../../support/clients.ts'
import { freePort } from '../../support/free-port.ts'
import { startProxy } from '../../support/proxy.ts'
import type { Outcome } from '../../support/run-warren.ts'
import { runWarren } from '../../support/run-warren.ts'
import { Move, publish } from './move.ts'

const password = 's3c@r/e#t'
const everything = { configure: '.*', write: '.*', read: '.*' }

describe('operators of a migration', () => {
  const certificates = makeCertificates('nobody')
  const logs = mkdtempSync(join(tmpdir(), 'warren-migration-'))
  let old: Broker
  let fresh: Broker
  let httpsPort: number
  beforeAll(async () => {
    httpsPort = await freePort(2)
    const tls = [
      `management.ssl.local=127.0.0.1:${httpsPort}`,
      `listeners.ssl.local=127.0.0.1:${httpsPort + 1}`,
      `ssl_options.certfile=${certificates.serverCertFile}`,
      `ssl_options.keyfile=${certificates.serverKeyFile}`,
    ]
    ;[old, fresh] = await Promise.all([
      startNode({ listen: ['http', 'stomp'], settings: tls }),
      startWarren({ listen: ['http'], settings: [`log.audit.file=${logs}/audit`] }),
    ])
  })
  afterAll(async () => {
    await Promise.all([old?.stop(), fresh?.stop()])
    rmSync(logs, { recursive: true })
  })

  const between = (): Promise<Move> => Move.between({ old, fresh, isRabbitmq: false })
  const at = (broker: Broker): string => `${broker.host}:${broker.portOf('http')}`
  const migrate = (args: readonly string[], env = {}): Promise<Outcome> => {
    const target = ['--host', fresh.host, '--port', String(fresh.portOf('http'))]
    return runWarren(['migrate', ...args, ...target, '--user=guest', '--password=guest'], { env })
  }

  /** An administrator of the old broker, who is named like the vhost. */
  async function addOperator({ old: { api, vhost } }: Move): Promise<string> {
    await api.put(`/users/${vhost}`, { password, tags: 'administrator' })
    await api.put(`/permissions/${vhost}/${vhost}`, everything)
    return vhost
  }

  it('get a plan with what applies to their broker, and it changes nothing', async () => {
    const move = await between()
    const { api, vhost } = move.old
    const before = (await move.fresh.api.get('/definitions')).body
    const plan = async () => (await move.fresh.api.post('/migration/plan', move.request())).body
    expect(JSON.stringify(await plan())).not.toMatch(
      /time to live|reject-|delayed|shovel|Exclusive/,
    )

    const channel = await move.old.channel()
    await channel.assertQueue('orders')
    await channel.assertQueue('wait', { messageTtl: 3_600_000 })
    await channel.assertQueue('mine', { exclusive: true })
    await channel.assertExchange('later', 'fanout')
    await channel.bindQueue('orders', 'later', '')
    const policy = (pattern: string, definition: object) =>
      api.put(`/policies/${vhost}/${pattern}`, { pattern, definition })
    await policy('orders', { overflow: 'reject-publish' })
    await policy('later', { 'delayed-message': true })
    await publish(channel, '', 'orders', ['12345', '67890'])
    await publish(channel, 'later', '', ['soon'], { headers: { 'x-delay': 3_600_000 } })
    const uri = `amqp://guest:guest@127.0.0.1:${old.port}/${vhost}`
    const value = { 'src-uri': uri, 'src-queue': 'wait', 'dest-uri': uri, 'dest-queue': 'wait2' }
    await api.put(`/parameters/shovel/${vhost}/own`, { value })
    await expect
      .poll(async () => (await api.get(`/shovels/${vhost}`)).body)
      .toMatchObject([{ state: 'running' }])

    await expect
      .poll(plan)
      .toMatchObject({ vhosts: [{ vhost, queues: 3, messages: 2, bytes: 10 }] })
    const { cannot_move: cannotMove, clients, differences, obstacles } = await plan()
    expect({ clients, obstacles }).toEqual({ clients: { 'AMQP 0-9-1': 1 }, obstacles: [] })
    expect(cannotMove).toContainEqual(expect.stringContaining("queue 'mine'"))
    for (const pattern of [
      /time to live .* queue 'wait'/,
      /queue 'orders' \(reject-publish\)/,
      /exchange 'later' \(1 now\)/,
      /URI of shovel 'own' names the old broker/,
      /listens for .*'stomp'/,
      /warren set_user_tags guest administrator impersonator/,
    ])
      expect(differences).toContainEqual(expect.stringMatching(pattern))
    expect(differences.join()).not.toContain("user 'guest'")
    expect((await move.fresh.api.get('/definitions')).body).toEqual(before)
  })

  it('are told what is here already, and stays as it is', async () => {
    const move = await between()
    const user = await addOperator(move)
    const { api, vhost } = move.fresh
    await api.put(`/users/${user}`, { password: 'another', tags: 'administrator' })
    await api.put(`/vhosts/${vhost}`)
    await (await move.old.channel()).assertQueue('orders', { maxLength: 5 })
    const here = await move.fresh.channel()
    await here.assertQueue('orders')
    await publish(here, '', 'orders', ['early'])
    const differences = async () =>
      (await api.post('/migration/plan', move.request())).body.differences
    await expect
      .poll(differences)
      .toEqual(
        expect.arrayContaining([
          expect.stringMatching(`user '${user}' already.*another password`),
          expect.stringMatching(`queue 'orders' .* already.*"x-max-length":5`),
          expect.stringMatching("messages wait here in queue 'orders'"),
        ]),
      )
  })

  it('are refused a start that cannot work, with the cause and without a change', async () => {
    const move = await between()
    const user = await addOperator(move)
    const { api, vhost } = move.old
    const from = `${user}:${password}@${at(old)}`
    const refusal = async (body: object): Promise<string> => {
      const answer = await move.fresh.api.post('/migration/start', {
        from,
        vhosts: [vhost],
        ...body,
      })
      expect(answer.status).toBe(400)
      expect(answer.body.reason).not.toContain('s3c')
      return answer.body.reason
    }
    expect(await refusal({ from: [from] })).toContain('has to be a text')
    expect(await refusal({ from: `${user}:s3cret@${at(old)}` })).toContain('password is wrong')
    expect(await refusal({ from: `${user}:s3cret@127.0.0.1:${old.port}` })).toContain(
      'not speak HTTP',
    )
    expect(await refusal({ from: `${from}/elsewhere` })).toMatch(
      /is no(t the HTTP| management) API/,
    )
    expect(await refusal({ vhosts: ['typo'] })).toContain("has no vhost 'typo'")
    expect(await refusal({ amqp: `amqp://${from}` })).toContain('without a login')
    expect(await refusal({ amqp: at(old) })).toMatch(/Cannot log in.*--amqp/)
    expect(await refusal({ from: `guest:guest@${at(fresh)}`, vhosts: [] })).toContain(
      'this very broker',
    )
    expect(await refusal({ from: `https://${user}:${password}@127.0.0.1:${httpsPort}` })).toContain(
      'cacertfile',
    )
    await api.put(`/permissions/${vhost}/${user}`, { ...everything, read: '^a' })
    expect(await refusal({})).toContain(`warren set_permissions -p ${vhost} ${user} '.*' '.*' '.*'`)
    await api.put(`/users/${user}`, { password, tags: 'monitoring' })
    expect(await refusal({})).toContain(`warren set_user_tags ${user} monitoring administrator`)
    expect((await move.fresh.api.get(`/vhosts/${vhost}`)).status).toBe(404)
    expect((await move.fresh.api.get(`/users/${user}`)).status).toBe(404)
  })

  it('start once, also over TLS, and not from a broker that is migrating', async () => {
    const move = await between()
    const from = `https://guest:guest@127.0.0.1:${httpsPort}/?cacertfile=${certificates.caFile}`
    const start = (body: object) =>
      move.fresh.api.post('/migration/start', { ...move.request(), ...body })
    const { listeners } = (await move.fresh.api.post('/migration/plan', { from })).body
    expect(listeners).toEqual({ amqp: `amqps://127.0.0.1:${httpsPort + 1}` })
    const answers = await Promise.all([
      start({ from }),
      start({ from: from.replace('127.0.0.1', 'localhost') }),
    ])
    expect(answers.map(({ status }) => status).sort()).toEqual([200, 409])
    expect(await move.status()).toMatchObject({ phase: 'joined', problems: [] })
    const back = await move.old.api.post('/migration/start', {
      from: `guest:guest@${at(fresh)}`,
      vhosts: [move.old.vhost],
    })
    expect(back.body.reason).toContain('is itself migrating')
    await move.undo()
  })

  it('lead it from the command line, and nothing shows the password', async () => {
    const move = await between()
    const user = await addOperator(move)
    const { vhost } = move.old
    const client = await connect(`amqp://guest:guest@${old.host}:${old.port}/${vhost}`, {
      clientProperties: { connection_name: 'billing\u001b[2J' },
    })
    const channel = await client.createConfirmChannel()
    await channel.assertQueue('orders')
    await publish(channel, '', 'orders', ['1', '2'])
    const source = ['--from', `${user}@${at(old)}/#/queues`, '--vhost', vhost]
    const misplaced = await migrate(['plan', `${user}:${password}@${at(old)}`])
    expect(misplaced.code).toBe(64)
    const started = await migrate(['start', ...source], { WARREN_CLI_FROM_PASSWORD: password })
    expect(started).toMatchObject({
      code: 0,
      out: expect.stringContaining('The brokers are joined'),
    })
    const refused = await migrate(['finish'])
    expect(refused).toMatchObject({
      code: 75,
      err: expect.stringContaining("billing%1B[2J (AMQP 0-9-1, user 'guest'"),
    })
    const here = await move.fresh.channel()
    expect((await move.fresh.api.post('/migration/undo')).body.reason).toContain(
      'still has 1 client',
    )
    const exported = JSON.stringify((await move.fresh.api.get('/definitions')).body)

    await client.close()
    await expect.poll(() => move.status()).toMatchObject({ clients_there: { count: 0 } })
    const finished = await migrate(['finish'])
    expect(finished).toMatchObject({
      code: 0,
      out: expect.stringMatching(`${vhost} +2 +0 +0 +2 +0`),
    })
    const again = await migrate(['finish', '--json'])
    expect(JSON.parse(again.out)).toMatchObject({ phase: 'finished', counts: [{ fetched: 2 }] })
    expect(await drain(here, 'orders')).toEqual(['1', '2'])

    const audit = (): string => readFileSync(`${logs}/audit`, 'utf8')
    await expect.poll(audit).toContain(`"from":"http://${at(old)}","vhosts":"[\\"${vhost}\\"]"`)
    const printed = JSON.stringify([misplaced, started, refused, finished, again])
    expect([printed, exported, audit(), fresh.process?.output()].join()).not.toMatch(
      /s3c(@|%40|ret)|guest:guest/,
    )
  })

  it('give a new password, and get the users that have come since, by starting again', async () => {
    const move = await between()
    const user = await addOperator(move)
    const { api, vhost } = move.old
    const start = (secret: string) =>
      move.fresh.api.post('/migration/start', {
        from: at(old),
        user,
        password: secret,
        vhosts: [vhost],
      })
    await start(password)
    await api.put(`/users/${user}`, { password: 'new', tags: 'administrator' })
    await api.put(`/users/${user}-late`, { password: 'late', tags: '' })
    await api.put(`/permissions/${vhost}/${user}-late`, everything)
    const problems = async () => (await move.fresh.api.get('/problems')).body
    await expect.poll(problems).toContainEqual(
      expect.objectContaining({
        code: 'migration_failing',
        text: expect.stringMatching(/refuse[sd]/),
      }),
    )
    expect((await start('new')).body).toMatchObject({ phase: 'joined', problems: [] })
    expect((await move.fresh.api.get(`/permissions/${vhost}/${user}-late`)).status).toBe(200)
    await move.finish()
  })

  it('keep the outbox while the old broker is away, and can abandon that', async () => {
    const move = await between()
    const { api, vhost } = move.fresh
    await (await move.old.channel()).assertQueue('orders')
    const http = await startProxy({ host: old.host, port: old.portOf('http') })
    const amqp = await startProxy(old)
    await api.post('/migration/start', {
      from: `guest:guest@127.0.0.1:${http.port}`,
      amqp: String(amqp.port),
      vhosts: [vhost],
    })
    await expect.poll(() => move.status()).toMatchObject({ clients_there: { count: 1 } })
    await Promise.all([http.stop(), amqp.stop()])
    const here = await move.fresh.channel()
    await publish(here, '', 'orders', ['kept'])
    await expect
      .poll(() => move.status())
      .toMatchObject({
        clients_there: null,
        counts: [{ there: null, waiting: 1 }],
        problems: [expect.any(String)],
      })
    expect((await api.post('/migration/finish')).body.reason).toContain('--abandon')

    const outbox = `/queues/${vhost}/amq.migration`
    for (const answer of [
      await api.delete(outbox),
      await api.delete(`${outbox}/contents`),
      await api.post(`${outbox}/move`, { destination: 'orders' }),
      await api.post(`${outbox}/get`, { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' }),
      await api.post(`/bindings/${vhost}/e/amq.fanout/q/amq.migration`),
    ])
      expect(answer).toMatchObject({ status: 409 })
    expect((await api.get(`/vhosts/${vhost}`)).body.migrating).toBe(true)

    const abandoned = await migrate(['finish', '--abandon'])
    expect(abandoned).toMatchObject({
      code: 0,
      out: expect.stringContaining('without the old broker'),
    })
    expect(await drain(here, 'orders')).toEqual(['kept'])
  })

  it('get a plan from the answers of LavinMQ, with the faults of its definitions', async () => {
    const move = await between()
    const { vhost } = move.old
    const queue = {
      vhost,
      durable: true,
      arguments: {},
      messages: 3,
      total_bytes: 30,
      internal: false,
    }
    const later = {
      vhost,
      name: 'later',
      type: 'direct',
      arguments: { 'x-delayed-exchange': true },
    }
    const client = { vhost, user: 'guest', protocol: 'AMQP 0-9-1', name: 'c' }
    const answers: Record<string, unknown> = {
      overview: {
        lavinmq_version: '2.9.1',
        product_name: 'LavinMQ',
        listeners: [
          { path: '/s', protocol: 'amqp' },
          { protocol: 'amqp', port: 5671 },
          { protocol: 'amqp', port: old.port },
        ],
      },
      whoami: { tags: 'administrator,impersonator' },
      vhosts: [{ name: vhost }],
      nodes: [{}],
      definitions: {
        lavinmq_version: '2.9.1',
        vhosts: [{ name: vhost }],
        exchanges: [
          { vhost, name: 'odd', type: 'x-odd' },
          { vhost: 'stays', name: 'odder', type: 'x-odd' },
        ],
      },
      connections: ['Shovel own source', 'Shovel foreign sink'].map((name) => ({
        ...client,
        client_properties: { connection_name: name },
      })),
      parameters: [{ vhost, component: 'shovel', name: 'own' }],
      [`policies/${vhost}`]: [],
      [`exchanges/${vhost}`]: [later],
      [`queues/${vhost}`]: [
        { ...queue, name: 'orders' },
        { ...queue, name: 'mqtt.device' },
        { ...queue, name: 'amq.delayed-later', internal: true },
      ],
    }
    const server = createServer(({ url = '' }, response) => {
      const answer = answers[url.slice('/api/'.length).split('?')[0] ?? '']
      response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    onTestFinished(() => void server.close())
    const from = `guest:guest@127.0.0.1:${(server.address() as AddressInfo).port}`

    const { code, out } = await migrate(['plan', '--from', from, '--json'])
    expect(code).toBe(1)
    expect(JSON.parse(out)).toMatchObject({
      product: 'LavinMQ 2.9.1',
      vhosts: [{ queues: 1, messages: 3, bytes: 30 }],
      clients: { 'AMQP 0-9-1': 1 },
      differences: expect.arrayContaining([expect.stringContaining("exchange 'later' (3 now)")]),
      cannot_move: expect.arrayContaining([expect.stringContaining("session 'mqtt.device'")]),
      obstacles: [expect.stringMatching(/'odd'.*x-odd/)],
    })
    expect((await move.fresh.api.post('/migration/start', { from })).body.reason).toContain('x-odd')
    expect((await move.fresh.api.get(`/vhosts/${vhost}`)).status).toBe(404)

    answers['overview'] = { rabbitmq_version: '4.0.5', product_name: 'Warren' }
    const refused = await move.fresh.api.post('/migration/plan', { from })
    expect(refused.body.reason).toContain('upgrade it first')
  })
})
