import { parseArgs } from 'node:util'
import { connect } from 'amqplib'
import type { Broker } from '../peers/broker.ts'
import { mainOfBuild, ownMain, startWarren } from '../peers/warren.ts'
import { answerHelp } from '../runner/help.ts'
import { median, medianRatio } from '../runner/statistics.ts'
import { startDirectory } from './directory.ts'
import { httpBackendSettings, startWebService } from './web-service.ts'

answerHelp(`How fast a user of a directory or web service publishes to a topic exchange if no routing key comes twice,
as with keys that contain the number of an order:

  node dist/bench/logins/topic-keys.js [--rounds 5] [--against-build FOLDER]`)

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '5' }, 'against-build': { type: 'string' } },
})

const login = { username: 'cn=app', password: 'secret' }
const messages = 10_000
const confirmWindow = 500

async function measureRate({ target }: Broker): Promise<number> {
  const address = { hostname: target.host, port: target.port }
  const connection = await connect({ ...address, ...login }, { noDelay: true })
  const channel = await connection.createConfirmChannel()
  const { queue } = await channel.assertQueue('', { exclusive: true })
  await channel.bindQueue(queue, 'amq.topic', 'order.*')
  await channel.consume(queue, () => undefined, { noAck: true })
  const body = Buffer.alloc(16)
  const since = performance.now()
  for (let sent = 1; sent <= messages; sent++) {
    channel.publish('amq.topic', `order.${sent}`, body)
    if (sent % confirmWindow === 0) await channel.waitForConfirms()
  }
  const rate = (messages * 1000) / (performance.now() - since)
  await connection.close()
  return rate
}

const directory = await startDirectory({ [login.username]: { userPassword: [login.password] } })
const service = await startWebService(() => 'allow')
const http = ['auth_backends.2=http', ...httpBackendSettings(service)]
const cases = {
  'ldap without topic_access': [
    'auth_backends.2=ldap',
    `auth_ldap.servers.1=127.0.0.1:${directory.port}`,
    'auth_ldap.queries.vhost_access={constant, true}',
  ],
  'http with topic_path = none': [...http, 'auth_http.topic_path=none'],
  'http with topic_path': http,
}
const other = values['against-build']
const mains = other === undefined ? [ownMain] : [ownMain, mainOfBuild(other)]

for (const [name, settings] of Object.entries(cases)) {
  const args = ['auth_backends.1=internal', ...settings].flatMap((setting) => ['--set', setting])
  const brokers = await Promise.all(mains.map((main) => startWarren('Warren', args, main)))
  const runs = brokers.map((broker) => ({ broker, rates: [] as number[] }))
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { broker, rates } of round % 2 === 0 ? runs : runs.toReversed())
      rates.push(await measureRate(broker))
  }
  await Promise.all(brokers.map((broker) => broker.stop()))
  const [own = [], others] = runs.map(({ rates }) => rates)
  const comparison =
    others &&
    `, the other build ${Math.round(median(others))}, ratio ${medianRatio(own, others).toFixed(2)}`
  process.stdout.write(`${name}: ${Math.round(median(own))} msg/s${comparison ?? ''}\n`)
}
directory.stop()
service.stop()
