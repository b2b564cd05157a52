// A broker as an auditor wants it: throttling, address ranges, the audit log, reloads, and no secrets in logs.

import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { connect as connectSocket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'amqplib'
import { connectAsync } from 'mqtt'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { writeSelfSigned } from '../../core/cli/self-signed.ts'
import { loadConfig } from '../../core/node/config/load.ts'
import { usersWithGuestPassword } from '../../core/node/doctor/logins.ts'
import { pipelinedRequestsMax } from '../../gateways/host/http/http-pipelining.ts'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import type { Broker } from '../support/broker.ts'
import { externalBroker, printed, startWarren } from '../support/broker.ts'
import type { Certificates } from '../support/certificates.ts'
import { makeCertificates } from '../support/certificates.ts'
import { HttpApi } from '../support/http-api.ts'
import { runWarren } from '../support/run-warren.ts'
import { StreamPeer } from '../support/stream-peer.ts'
import { eventually } from '../support/wait.ts'

describe.skipIf(externalBroker() !== undefined)('a hardened broker', () => {
  let dir: string
  let broker: Broker
  let admin: HttpApi
  let clients: Certificates

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'warren-hardening-'))
    writeSelfSigned([], { dir, days: '29' })
    writeFileSync(join(dir, 'password'), 's3cret\n')
    clients = makeCertificates('kim')
    const crlFile = clients.writeRevocations(true, [
      Date.now() - 86_400_000,
      Date.now() + 3_600_000,
    ])
    broker = await startWarren({
      listen: ['amqp/ssl', 'http', 'http/web-mqtt', 'http/web-stomp', 'mqtt', 'stomp', 'stream'],
      settings: [
        'shards=2',
        `default_pass_file=${dir}/password`,
        `ssl_options.certfile=${dir}/server.pem`,
        `ssl_options.keyfile=${dir}/server.key`,
        'ssl_options.verify=verify_peer',
        'ssl_options.fail_if_no_peer_cert=false',
        `ssl_options.cacertfile=${clients.caFile}`,
        `ssl_options.crlfile=${crlFile}`,
        `log.audit.file=${dir}/audit.log`,
        'management.tcp.request_timeout=2s',
        'login_throttle.exempt=none',
        'login_throttle.period=1h',
        'login_throttle.per_address_and_user=3',
        'trusted_proxies.1=127.0.0.1',
        'allowed_addresses.far=192.0.2.0/24',
        'allowed_addresses.ada=127.0.0.0/8',
        ...['ada', 'far', 'app'].flatMap((user) => [
          `default_users.${user}.password=${user}`,
          `default_users.${user}.tags=management`,
        ]),
        'default_users.app.write=^mine$',
        'default_users.app.read=^mine$',
      ],
    })
    admin = new HttpApi(broker, 'guest', 's3cret')
  })

  afterAll(async () => {
    await broker.stop()
    clients.remove()
    rmSync(dir, { recursive: true })
  })

  const auditText = (): string => readFileSync(join(dir, 'audit.log'), 'utf8')
  const entries = (): Record<string, unknown>[] =>
    auditText()
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line))
  const audited = (entry: object) =>
    expect.poll(entries).toContainEqual(expect.objectContaining({ address: '127.0.0.1', ...entry }))
  const amqp = (username: string, password = username) =>
    connect({ hostname: broker.host, port: broker.port, username, password })
  const mqtt = (username: string, password = username) =>
    connectAsync({
      host: broker.host,
      port: broker.portOf('mqtt'),
      username,
      password,
      reconnectPeriod: 0,
    })

  async function stomp(user: string): Promise<void> {
    const socket = connectSocket(broker.portOf('stomp'), broker.host)
    socket.end(`CONNECT\nlogin:${user}\npasscode:${user}\n\n\0`)
    expect(String(await once(socket, 'data'))).toMatch(/^CONNECTED/)
  }

  /** In how many of the five protocols and the HTTP API the user gets in with the right password. */
  async function waysIn(user: string): Promise<number> {
    const attempts = await Promise.allSettled([
      amqp(user).then((connection) => connection.close()),
      Amqp10Peer.open(broker, { user, password: user }).then((peer) => peer.destroy()),
      mqtt(user).then((client) => client.endAsync()),
      stomp(user),
      StreamPeer.login(broker.portOf('stream'), user).then((peer) => peer.end()),
      new HttpApi(broker, user).get('/whoami').then(({ status }) => expect(status).toBe(200)),
    ])
    return attempts.filter(({ status }) => status === 'fulfilled').length
  }

  it('counts wrong passwords across protocols, throttles all of them, and shows it', async () => {
    await expect(amqp('ada', 's3cret-1')).rejects.toThrow()
    await expect(mqtt('ada', 's3cret-2')).rejects.toThrow()
    expect((await new HttpApi(broker, 'ada', 's3cret-3').get('/whoami')).status).toBe(401)
    const [ways, answer] = await Promise.all([
      waysIn('ada'),
      new HttpApi(broker, 'ada').get('/whoami'),
    ])
    expect([ways, answer.status]).toEqual([0, 429])
    expect(Number(answer.headers.get('retry-after'))).toBeGreaterThan(600)
    await audited({ event: 'throttle', user: 'ada' })
    const { out } = await runWarren(['list_throttled_logins', '--port', `${broker.portOf('http')}`])
    expect(out).toMatch(/127\.0\.0\.1\s+ada\s+3\s+7/)
    expect(JSON.stringify((await admin.get('/problems')).body)).toContain('logins_throttled')
    await admin.delete('/auth/throttled')
    expect(await waysIn('ada')).toBe(6)
    await audited({ event: 'login', outcome: 'ok', user: 'ada', protocol: 'mqtt' })
  })

  it('refuses a user from outside of its ranges in all protocols', async () => {
    expect(await waysIn('far')).toBe(0)
    await audited({ event: 'login', outcome: 'refused', user: 'far', reason: 'address' })
  })

  const overWebSocket = (username: string, password: string, headers: Record<string, string>) =>
    connectAsync(`ws://${broker.host}:${broker.portOf('http/web-mqtt')}/ws`, {
      username,
      password,
      reconnectPeriod: 0,
      wsOptions: { headers },
    }).then((client) => client.endAsync())

  it('tells apart the clients of a trusted proxy', async () => {
    const from = (address: string) => ({ 'x-forwarded-for': `10.0.0.1, ${address}` })
    const statusOf = async (address: string, user: string, password = user, path = '/whoami') =>
      (await new HttpApi(broker, user, password).send('GET', path, undefined, from(address))).status
    for (const guess of ['1', '2', '3']) await statusOf('192.0.2.1', 'far', guess)
    expect(await statusOf('192.0.2.1', 'far')).toBe(429)
    expect(await statusOf('192.0.2.2', 'far')).toBe(200)
    expect(await statusOf('192.0.2.2', 'guest', 's3cret')).toBe(401)
    await statusOf('192.0.2.3', 'far', 'far', '/users')
    await audited({ address: '192.0.2.3', action: 'GET /api/users' })
    await overWebSocket('far', 'far', from('192.0.2.4'))
    await audited({ address: '192.0.2.4', outcome: 'ok', protocol: 'mqtt' })
    await admin.delete('/auth/throttled')
  })

  it('refuses guest to the pages of other sites, and says what to set', async () => {
    await overWebSocket('guest', 's3cret', { origin: 'http://localhost:3000' })
    const origin = 'https://other.example'
    await expect(overWebSocket('guest', 's3cret', { origin })).rejects.toThrow('Not authorized')
    await printed(broker, 'add the origin to web_mqtt.allow_origins')
    await overWebSocket('app', 'app', { origin })
  })

  it('refuses the forms of other sites on plain HTTP, but not what needs a preflight', async () => {
    const post = async (origin: string, headers = {}): Promise<number> => {
      const all = { origin, 'content-type': 'text/plain', ...headers }
      return (await admin.send('POST', '/definitions', {}, all)).status
    }
    const other = 'http://other.example'
    expect(await post(other)).toBe(403)
    expect(await post('null')).toBe(403)
    expect(await post(other, { 'content-type': 'text/plain; application/json' })).toBe(403)
    expect(await post(`http://${broker.host}:${broker.portOf('http')}`)).toBe(204)
    expect(await post(other, { 'content-type': 'application/json; charset=utf-8' })).toBe(204)
    expect(await post(other, { 'x-requested-with': 'warren' })).toBe(204)
  })

  it('audits what clients change and are refused, but not declarations that change nothing', async () => {
    const connection = await amqp('app')
    const open = async () => (await connection.createConfirmChannel()).on('error', () => {})
    const channel = await open()
    for (const queue of ['mine', 'mine', 'other']) await channel.assertQueue(queue)
    await channel.purgeQueue('mine')
    await expect(channel.get('other')).rejects.toThrow('403')
    ;(await open()).publish('amq.topic', 'k', Buffer.from('s3cret'))
    const subscriber = await mqtt('app')
    subscriber.on('error', () => {}).subscribe('t', () => {})
    const by = { user: 'app', vhost: '/', protocol: 'amqp091' }
    await audited({ ...by, outcome: 'ok', action: 'queuePurge', details: { queue: 'mine' } })
    await audited({ ...by, outcome: 'refused', action: 'get' })
    await audited({ ...by, outcome: 'refused', action: 'publish' })
    await audited({ ...by, outcome: 'refused', protocol: expect.stringMatching(/^mqtt/) })
    await audited({ ...by, action: 'queueDeclare', details: { queue: 'other' } })
    expect(entries().filter(({ action }) => action === 'queueDeclare')).toHaveLength(2)
    await Promise.all([connection.close(), subscriber.endAsync(true)])
  })

  it('audits the HTTP API, and writes no secret and no forged line anywhere', async () => {
    await admin.put('/users/bob', { password: 's3cret', tags: 'administrator' })
    await admin.post('/definitions', { users: [{ name: 'eve', password: 's3cret', tags: '' }] })
    await admin.logIn('x\nFORGED', 's3cret')
    await new HttpApi(broker, 'app').get('/auth/hash_password/s3cret')
    await audited({
      user: 'guest',
      outcome: 'ok',
      details: { user: 'bob', tags: 'administrator', sets_password: 'true', status: 201 },
    })
    await audited({ user: 'app', outcome: 'refused', protocol: 'http' })
    await printed(broker, 'FORGED')
    const all = auditText() + broker.process?.output() + (await admin.text('/config/effective'))
    expect(all).not.toMatch(/s3cret|^FORGED/m)
  })

  it('audits reads of messages and hashes, but not each repetition', async () => {
    await admin.put('/queues/%2F/read', { durable: true })
    await admin.put('/traces/%2F/t', {})
    const reads = {
      '/queues/%2F/read/tail': '/queues/:vhost/:queue/tail',
      '/queues/%2F/read/peek': '/queues/:vhost/:queue/peek',
      '/traces/%2F/t': '/traces/:vhost/:name',
      '/users': '/users',
      '/users/without-permissions': '/users/without-permissions',
      '/users/app': '/users/:user',
    }
    for (const path of Object.keys(reads))
      for (const from of [0, 1]) await admin.get(`${path}?from=${from}`)
    await admin.delete('/traces/%2F/t')
    await audited({ action: 'DELETE /api/traces/:vhost/:name' })
    const own = entries().filter(({ user }) => user === 'guest')
    for (const route of Object.values(reads))
      expect(own.filter(({ action }) => action === `GET /api${route}`)).toHaveLength(1)
  })

  it('names the command line that has no password in the audit log', async () => {
    await runWarren(['add_vhost', 'local', '--port', `${broker.portOf('http')}`])
    await audited({ user: '(local token)', vhost: 'local' })
  })

  it('audits padded changes whole, the outcome of imports, and bad tokens', async () => {
    const tags = `${' '.repeat(3000)},administrator`
    await admin.put('/users/padded', { password: 'p', tags })
    await audited({ details: expect.objectContaining({ tags }) })
    await admin.post('/definitions?plan=true', {})
    await audited({ details: { plan: 'true', status: 200 } })
    await admin.put('/vhosts/full', {})
    await admin.put('/vhost-limits/full/max-queues', { value: 0 })
    await audited({ vhost: 'full', details: expect.objectContaining({ value: '0' }) })
    await admin.post('/definitions/full?background=true', {
      queues: [{ name: 'q', durable: true }],
    })
    await audited({ action: 'POST /api/definitions/:vhost', outcome: 'failed' })
    await admin.post('/definitions/full', { exchanges: [{ name: 'x', type: 'topic' }] })
    await audited({ action: 'import', outcome: 'ok', details: { done: 1, left: 0 } })
    await admin.delete('/vhosts/full')
    const headers = { authorization: 'Bearer forged' }
    await fetch(`http://${broker.host}:${broker.portOf('http')}/api/nodes`, { headers })
    await audited({ event: 'login', outcome: 'refused', action: 'GET /api/nodes' })
  })

  it('does nothing for a client that hides its address by a reset', async () => {
    broker.process?.kill('SIGSTOP')
    onTestFinished(() => void broker.process?.kill('SIGCONT'))
    const socket = connectSocket(broker.portOf('http'), broker.host)
    const login = `Authorization: Basic ${btoa('guest:wrong')}`
    await new Promise((done) =>
      socket.write(`DELETE /api/users/bob HTTP/1.1\r\nHost: a\r\n${login}\r\n\r\n`, done),
    )
    await once(socket.resetAndDestroy(), 'close')
    broker.process?.kill('SIGCONT')
    await admin.put('/vhosts/later', {})
    await audited({ vhost: 'later' })
    expect(entries().filter(({ address }) => address === '')).toEqual([])
  })

  it('masks the secrets of links in lists, and audits who reads them by name', async () => {
    const path = '/parameters/federation-upstream/%2F/up'
    const value = { uri: 'amqps://u:s3cret@h/v?password=s3cret&pass%77%6Frd=s3cret' }
    await admin.put(path, { value })
    const [listed] = (await admin.get('/parameters')).body
    expect(listed.value).toEqual({ uri: value.uri.replaceAll('s3cret', '********') })
    expect((await admin.put(path, listed)).status).toBe(400)
    expect((await admin.get(path)).body.value).toEqual(value)
    expect((await admin.get('/definitions')).body.parameters).toMatchObject([{ value }])
    await audited({ action: 'GET /api/parameters/:component/:vhost/:name' })
  })

  it('ends the events of a user who loses a tag', async () => {
    await admin.put('/users/watcher', { password: 'w', tags: 'administrator' })
    const headers = { authorization: `Basic ${btoa('watcher:w')}` }
    const events = await fetch(`http://${broker.host}:${broker.portOf('http')}/api/events`, {
      headers,
    })
    await admin.put('/users/watcher', { password: 'w', tags: 'management' })
    await expect(events.text()).rejects.toThrow()
  })

  it('audits a client whose certificate is revoked', async () => {
    const tls = {
      ca: readFileSync(join(dir, 'ca.pem')),
      cert: clients.clientCert,
      key: clients.clientKey,
    }
    await expect(
      connect(`amqps://app:app@localhost:${broker.portOf('amqp/ssl')}`, tls),
    ).rejects.toThrow()
    await audited({
      reason: 'certificate',
      details: { subject: 'CN=kim,O=test', error: 'CERT_REVOKED' },
    })
  })

  it('warns of a revocation list that expires soon', async () => {
    await printed(broker, 'crl.pem expires at')
    expect(JSON.stringify((await admin.get('/problems')).body)).toContain(
      'revocation_list_expiring',
    )
  })

  it('reloads certificates and reopens the audit log on SIGHUP', async () => {
    await printed(broker, 'server.pem expires on')
    writeSelfSigned([], { dir, days: '99', force: true })
    renameSync(join(dir, 'audit.log'), join(dir, 'audit.log.1'))
    broker.process?.kill('SIGHUP')
    await printed(broker, 'TLS certificate files read again')
    const ca = readFileSync(join(dir, 'ca.pem'))
    await (await connect(`amqps://app:app@localhost:${broker.portOf('amqp/ssl')}`, { ca })).close()
    await audited({ event: 'login', user: 'app' })
  })

  it('reloads certificates by the API, or says why not', async () => {
    const reloads = (): number => broker.process?.output().split('files read again').length ?? 0
    const before = reloads()
    expect((await admin.post('/tls/reload')).status).toBe(204)
    await eventually('the AMQP listener has reloaded', () => reloads() > before)
    const earlier = vi.spyOn(Date, 'now').mockReturnValue(Date.UTC(2020, 0))
    writeSelfSigned([], { dir, days: '1', force: true })
    earlier.mockRestore()
    expect((await admin.post('/tls/reload')).body.reason).toContain('server.pem expired at 2020')
    writeFileSync(join(dir, 'server.key'), '')
    expect((await admin.post('/tls/reload')).body.reason).toContain('server.key has no private key')
    await expect
      .poll(async () => JSON.stringify((await admin.get('/problems')).body))
      .toContain('server.key has no private key')
    const settings = [
      'listeners.ssl.a=5671',
      `ssl_options.certfile=${dir}/server.pem`,
      `ssl_options.keyfile=${dir}/server.key`,
    ]
    const check = await runWarren([
      'config',
      'check',
      ...settings.flatMap((each) => ['--set', each]),
    ])
    expect(check.err).toContain('server.key has no private key')
  })

  it('neither collects nor waits for the body of a stranger', async () => {
    const socket = connectSocket(broker.portOf('http'), broker.host).on('error', () => {})
    socket.write(
      'POST /missing HTTP/1.1\r\nHost: a\r\nContent-Type: a/b\r\nContent-Length: 9000000\r\n\r\n',
    )
    expect(String(await once(socket, 'data'))).toContain('404')
    await eventually('it is closed while it still sends', () => !socket.write('a'))
  })

  it('answers pipelined requests, and closes a connection that sends too many', async () => {
    const answersTo = async (count: number): Promise<number> => {
      const head = 'GET /api/whoami HTTP/1.1\r\nHost: a\r\n'
      const socket = connectSocket(broker.portOf('http'), broker.host)
      socket.write(`${`${head}\r\n`.repeat(count - 1)}${head}Connection: close\r\n\r\n`)
      return (await socket.toArray()).join('').split('HTTP/1.1 401').length - 1
    }
    expect(await answersTo(pipelinedRequestsMax)).toBe(pipelinedRequestsMax)
    expect(await answersTo(2 * pipelinedRequestsMax)).toBeLessThan(pipelinedRequestsMax)
  })

  it.runIf(existsSync('/proc/self/coredump_filter'))('keeps its memory out of core dumps', () => {
    expect(readFileSync(`/proc/${broker.process?.pid}/coredump_filter`, 'utf8')).toBe('00000000\n')
  })

  it('is asked by the doctor whether the password is still guest', async () => {
    const set = [`management.tcp.port=${broker.portOf('http')}`, 'default_user=first']
    for (const password of ['guest', 'changed']) {
      await admin.put('/users/first', { password, tags: '' })
      const users = await usersWithGuestPassword(loadConfig({ env: {}, set }).config)
      expect(users).toEqual(password === 'guest' ? ['first'] : [])
    }
  })
})
