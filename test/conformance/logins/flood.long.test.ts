// A flood of wrong passwords, most of which the gateways refuse without asking the registry.

import { connect } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { externalBroker, startWarren } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'

const guessesMax = 5

test.skipIf(externalBroker() !== undefined)(
  'a flood of guesses gets the usual answers and is counted, while a known user of its address is served',
  async () => {
    const broker = await startWarren({
      listen: ['http'],
      settings: [
        'login_throttle.exempt=none',
        'login_throttle.period=1h',
        `login_throttle.per_address=${guessesMax}`,
        'management.cors.allow_origins.1=https://page.example',
      ],
    })
    onTestFinished(() => broker.stop())
    const admin = new HttpApi(broker)
    const [{ name: node }] = (await admin.get('/nodes')).body
    // The broker closes a stranger's idle connection after a few seconds, and a busy client may notice that too late.
    const guess = (user: string, path = '/whoami') =>
      new HttpApi(broker, user, 'wrong').send('GET', path, undefined, {
        connection: 'close',
        origin: 'https://page.example',
      })
    const describe = ({ body, headers, status }: Awaited<ReturnType<typeof guess>>): string => {
      const lasting = [...headers].filter(([name]) => name !== 'date' && name !== 'retry-after')
      return JSON.stringify([status, body, lasting, Number(headers.get('retry-after')) > 600])
    }
    for (let index = 0; index < guessesMax; index++) await guess(`first ${index}`)
    const usual = await guess('one more')
    expect(usual.status).toBe(429)

    const answers = new Set<string>()
    const sent = { http: guessesMax + 1, amqp091: 0 }
    const attack = async (client: number): Promise<void> => {
      for (let index = 0; index < 10; index++)
        answers.add(describe(await guess(`user ${sent.http++}`)))
      if (client % 10 !== 0) return
      expect((await admin.get('/whoami')).status).toBe(200)
      expect((await guess('anybody', '/health/checks/ready-to-serve-clients')).status).toBe(200)
    }
    await Promise.all(Array.from({ length: 100 }, (_, client) => attack(client)))
    expect([...answers]).toEqual([describe(usual)])

    const logIn = (username: string) =>
      connect({ hostname: broker.host, port: broker.port, username, password: 'guest' })
    const refusals = Array.from({ length: 300 }, () =>
      logIn(`user ${sent.amqp091++}`).catch(String),
    )
    await (await logIn('guest')).close()
    expect([...new Set(await Promise.all(refusals))]).toEqual([expect.stringContaining('403')])

    const { body: attempts } = await admin.get(`/auth/attempts/${node}`)
    for (const [protocol, failed] of Object.entries(sent))
      expect(attempts).toContainEqual(
        expect.objectContaining({ protocol, auth_attempts_failed: failed }),
      )
    const refused = sent.http + sent.amqp091 - guessesMax
    expect((await admin.get('/auth/throttled')).body).toMatchObject({
      refused,
      items: [{ address: '127.0.0.1', failures: guessesMax, refused }],
    })
  },
)
