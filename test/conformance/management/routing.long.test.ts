// Where messages would go and why, and who depends on a queue or exchange: by the API and by the command line.

import { expect, it, onTestFinished } from 'vitest'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import { drain } from '../../support/clients.ts'
import { MqttClients } from '../../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { runWarren } from '../../support/run-warren.ts'

type Steps = { steps: { by: string; name: string; result: string; when: string }[] }

function lines({ steps }: Steps): string[] {
  return steps.map(
    ({ by, name, result, when }) => `${by} ${name} ${result}${when === 'always' ? '' : ` ${when}`}`,
  )
}

describeBrokers(
  'routes',
  (use) => {
    const setUp = async () => {
      const vhost = await addVhost(use())
      const admin = adminOf(use())
      const channel = await use().confirmChannel(await use().connect({ vhost }))
      const route = async (exchange: string, key = '', headers = {}, api = admin) =>
        (
          await api.post(`/exchanges/${vhost}/${exchange}/route`, {
            routing_key: key,
            properties: { headers },
          })
        ).body
      const queue = async (
        name: string,
        args: object,
        exchange?: string,
        key = '',
      ): Promise<void> => {
        await channel.assertQueue(name, { arguments: args })
        if (exchange !== undefined) await channel.bindQueue(name, exchange, key)
      }
      const warren = (...line: string[]) => {
        const { broker } = use()
        const env = {
          WARREN_CLI_HOST: broker.host,
          WARREN_CLI_PORT: String(broker.portOf('http')),
          XDG_CONFIG_HOME: '/nowhere',
        }
        return runWarren([...line, '--vhost', vhost], { env })
      }
      return { admin, channel, queue, route, vhost, warren }
    }

    it('tell which binding matches by which key, and when the alternate exchange takes over', async () => {
      const { channel, queue, route, warren } = await setUp()
      await channel.assertExchange('shop', 'topic', { alternateExchange: 'rest' })
      await queue('mail', {}, 'shop', 'order.#')
      for (const key of ['*.paid', 'audit', 'other']) await channel.bindQueue('mail', 'shop', key)
      const { steps } = await route('shop', 'order.paid', { BCC: ['audit'] })
      const bindings = steps[1].bindings.map((each: Record<string, string>) => [
        each['routing_key'],
        each['further_key'],
      ])
      expect(bindings.sort()).toEqual([
        ['*.paid', undefined],
        ['audit', 'audit'],
        ['order.#', undefined],
      ])
      const lost = await route('shop', 'x')
      expect(lost.outcome).toBe('unroutable')
      expect(lines(lost)).toEqual(['start shop passed', 'alternate rest missing'])
      await channel.assertExchange('rest', 'fanout', { internal: true })
      await queue('unrouted', {}, 'rest')
      expect((await warren('route', 'shop', 'x')).out.trimEnd().split('\n')).toEqual([
        '1 queue would get it.',
        '',
        "exchange 'shop': It is published here.",
        "  exchange 'rest': No binding of 'shop' matches, so this alternate exchange takes over.",
        "    queue 'unrouted': It matches the binding without a key. The queue takes it.",
      ])
      const byCopy = await warren('route', 'shop', 'x', '--cc', 'audit', '--json')
      expect(JSON.parse(byCopy.out).queues).toEqual(['mail'])
      expect(await route('rest')).toMatchObject({
        outcome: 'refused',
        queues: [],
        steps: [{ result: 'internal' }],
      })
    })

    it('tell of queues that are full now, on every shard, and follow what these dead-letter', async () => {
      const { channel, queue, route } = await setUp()
      const names = ['a', 'b', 'c', 'd']
      for (const name of names)
        await queue(name, { 'x-max-length': 1, 'x-overflow': 'reject-publish' }, 'amq.fanout')
      const overflow = {
        'x-overflow': 'reject-publish-dlx',
        'x-dead-letter-exchange': 'amq.direct',
      }
      await queue('e', { 'x-max-length': 1, ...overflow }, 'amq.fanout')
      await queue('spill', {}, 'amq.direct')
      expect(await route('amq.fanout')).toMatchObject({
        outcome: 'routed',
        queues: [...names, 'e'],
      })
      channel.publish('amq.fanout', '', Buffer.from('x'))
      await channel.waitForConfirms()
      const full = await route('amq.fanout')
      expect(full).toMatchObject({
        outcome: 'nacked',
        queues: ['spill'],
        full_queues: [...names, 'e'],
      })
      expect(lines(full).slice(-3)).toEqual([
        'binding e full',
        'dead_letter amq.direct passed',
        'binding spill taken',
      ])
    })

    it('change nothing, not even the ids that an exchange has seen', async () => {
      const { admin, channel, queue, route, vhost } = await setUp()
      await channel.assertExchange('once', 'x-message-deduplication', {
        arguments: { 'x-cache-size': 5 },
      })
      await queue('q', {}, 'once')
      await admin.put(`/traces/${vhost}/all`)
      const headers = { 'x-deduplication-header': 'id' }
      expect(await route('once', '', headers)).toMatchObject({ queues: [], possible_queues: ['q'] })
      expect((await admin.get(`/traces/${vhost}/all`)).body.items).toEqual([])
      channel.publish('once', '', Buffer.from('real'), { headers })
      await channel.waitForConfirms()
      expect(await drain(channel, 'q')).toEqual(['real'])
    })

    it('tell of MQTT subscribers of QoS 0 only to those who could find out otherwise', async () => {
      const { admin, route, vhost } = await setUp()
      const clients = new MqttClients(use().broker)
      onTestFinished(() => clients.tidy())
      const { client } = await clients.connect({ username: `${vhost}:guest` })
      await client.subscribeAsync(['secret/+', 'other'], { qos: 0 })
      const seen = await route('amq.topic', 'secret.1')
      expect(seen).toMatchObject({ outcome: 'routed', mqtt_subscribers: true })
      expect(seen.steps[1].reason).toBe("It matches the topic filter 'secret/+'.")
      const { api, name } = await addAccount(use(), 'management', vhost)
      const unnamed = await route('amq.topic', 'secret.1', {}, api)
      expect(unnamed.mqtt_subscribers).toBe(true)
      expect(JSON.stringify(unnamed)).not.toContain('secret')
      await admin.put(`/topic-permissions/${vhost}/${name}`, {
        exchange: 'amq.topic',
        write: '^own',
        read: '^own',
      })
      const hidden = await route('amq.topic', 'secret.1', {}, api)
      expect(hidden.mqtt_subscribers).toBeNull()
      expect(hidden).toEqual(await route('amq.topic', 'nobody.1', {}, api))
    })

    it('refuse strangers to the vhost, and what a publish would refuse', async () => {
      const { admin, queue, vhost } = await setUp()
      await queue('q', {})
      const { api } = await addAccount(use(), 'management')
      const exchange = `/exchanges/${vhost}/amq.direct`
      for (const path of [
        `${exchange}/route`,
        `${exchange}/dependants`,
        `/queues/${vhost}/q/dependants`,
        `/queues/${vhost}/q/dead-letter-route`,
      ]) {
        expect((await api.get(path)).status, path).toBe(404)
        expect((await admin.get(path)).status, path).toBe(200)
      }
      expect((await admin.get(`/exchanges/${vhost}/none/route`)).status).toBe(404)
      expect((await admin.get(`${exchange}/route?properties=%7B`)).body.reason).toContain(
        'no valid JSON',
      )
      for (const wrong of [
        { routing_key: 'k'.repeat(256) },
        { payload_bytes: -1 },
        { payload_bytes: 1e12 },
        { properties: { headers: { CC: 'a' } } },
      ])
        expect((await admin.post(`${exchange}/route`, wrong)).status).toBe(400)
    })

    it('count all queues of a wide route, and tell a thousand steps', async () => {
      const { admin, route, vhost } = await setUp()
      const queues = Array.from({ length: 1100 }, (_, i) => ({
        name: `q${i}`,
        durable: true,
        auto_delete: false,
        arguments: {},
      }))
      const bindings = queues.map(({ name }) => ({
        source: 'amq.fanout',
        destination: name,
        destination_type: 'queue',
        routing_key: '',
        arguments: {},
      }))
      await admin.post(`/definitions/${vhost}`, { queues, bindings })
      const wide = await route('amq.fanout')
      expect([wide.queues.length, wide.steps.length, wide.truncated]).toEqual([1100, 1000, true])
    })

    it('follow any dead letter of a queue, to where it is lost or comes back', async () => {
      const { admin, channel, queue, vhost, warren } = await setUp()
      await channel.assertExchange('retry', 'direct')
      await queue('work', { 'x-dead-letter-exchange': 'retry' })
      const back = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'work' }
      await queue('wait', { 'x-message-ttl': 5000, ...back }, 'retry', 'soon')
      await queue(
        'parked',
        { 'x-dead-letter-exchange': 'retry', 'x-dead-letter-routing-key': 'typo' },
        'retry',
        'never',
      )
      const { body } = await admin.get(`/queues/${vhost}/work/dead-letter-route`)
      expect(lines(body)).toEqual([
        'start work taken',
        'dead_letter retry passed if_dead',
        'binding wait taken if_dead',
        'dead_letter  passed if_dead',
        'name work taken if_dead',
        'binding parked taken if_dead',
        'dead_letter retry no_binding if_dead',
      ])
      expect(
        body.steps
          .map((step: { dead_letter?: { loss?: string } }) => step.dead_letter?.loss)
          .filter(Boolean),
      ).toEqual(['dropped'])
      expect((await warren('dead_letter_route', 'parked')).out).toContain('so it is lost')
    })

    it('tell who depends on an exchange or queue, and deletions warn of them', async () => {
      const { admin, channel, queue, vhost, warren } = await setUp()
      await channel.assertExchange('failed', 'direct')
      await channel.assertExchange('shop', 'topic', { alternateExchange: 'failed' })
      await channel.assertExchange('front', 'fanout')
      await channel.bindExchange('failed', 'front', '')
      await queue('parked', {}, 'failed', 'park')
      await queue('keyed', {
        'x-dead-letter-exchange': 'failed',
        'x-dead-letter-routing-key': 'park',
      })
      await queue('other-key', {
        'x-dead-letter-exchange': 'failed',
        'x-dead-letter-routing-key': 'x',
      })
      await queue('indirect', { 'x-dead-letter-exchange': 'front' })
      await queue('by-name', {
        'x-dead-letter-exchange': '',
        'x-dead-letter-routing-key': 'parked',
      })
      await queue('ruled', {})
      await queue('ruled-not', { 'x-dead-letter-exchange': 'amq.topic' })
      const definition = { 'dead-letter-exchange': 'failed' }
      await admin.put(`/policies/${vhost}/rule`, { pattern: '^ruled', definition })
      await admin.put(`/policies/${vhost}/idle`, { pattern: '^nothing', definition })
      const dependants = async (path: string): Promise<string[]> =>
        (await admin.get(`${path}/dependants`)).body
          .map(
            (each: Record<string, string>) =>
              `${each['type']} ${each['name']} ${each['policy'] ?? each['source']}`,
          )
          .sort()
      const both = [
        'exchange shop argument',
        'queue indirect argument',
        'queue keyed argument',
        'queue ruled rule',
      ]
      expect(await dependants(`/exchanges/${vhost}/failed`)).toEqual(
        [...both, 'policy idle idle', 'queue other-key argument'].sort(),
      )
      expect(await dependants(`/queues/${vhost}/parked`)).toEqual(
        [...both, 'queue by-name argument'].sort(),
      )
      expect((await warren('list_dependants', 'exchange', 'front')).out).toContain(
        'queue\tindirect\tdead-letter-exchange\tfront\targument',
      )
      expect(await warren('delete_queue', 'keyed')).toMatchObject({ code: 0, err: '' })
      const ofQueue = await warren('delete_queue', 'parked')
      expect(ofQueue.err).toContain(
        "Queue 'by-name' sends dead letters to the default exchange, by an argument.",
      )
      const ofExchange = await warren('delete', 'exchange', 'name=failed')
      expect(ofExchange).toMatchObject({ code: 0, out: 'exchange deleted\n' })
      expect(ofExchange.err).toContain(
        "Queue 'ruled' sends dead letters to 'failed', by the policy 'rule'.",
      )
    })
  },
  { listen: ['http', 'mqtt'], warrenOnly: true, profiles: CORE_PROFILES.toReversed() },
)
