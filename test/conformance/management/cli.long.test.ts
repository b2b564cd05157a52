// The command line against a real broker: what it says is what clients have done.

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { addAccount } from '../../support/api-accounts.ts'
import type { Clients } from '../../support/clients.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import type { Outcome } from '../../support/run-warren.ts'
import { main, runWarren } from '../../support/run-warren.ts'
import { eventually } from '../../support/wait.ts'

/** Runs a line as a script would, and expects it to succeed. */
async function warren({ broker }: Clients, ...line: string[]): Promise<string> {
  const { code, out, err } = await outcome({ broker }, ...line)
  expect({ line, code, err }).toEqual({ line, code: 0, err: '' })
  return out
}

function outcome(clients: Pick<Clients, 'broker'>, ...line: string[]): Promise<Outcome> {
  return runWarren(line, { env: environmentFor(clients) })
}

function environmentFor({ broker }: Pick<Clients, 'broker'>): Record<string, string> {
  const port = String(broker.portOf('http'))
  return { WARREN_CLI_HOST: broker.host, WARREN_CLI_PORT: port, XDG_CONFIG_HOME: '/nowhere' }
}

describeBrokers(
  'the command line',
  (use) => {
    it('lists queues with the messages that clients have sent', async () => {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue, { arguments: { 'x-max-length': 10 } })
      for (const body of ['a', 'b']) channel.sendToQueue(queue, Buffer.from(body))
      await channel.waitForConfirms()
      const out = await warren(use(), 'list_queues', 'name', 'messages', 'arguments')
      const line = out.split('\n').find((each) => each.startsWith(`${queue}\t2\t`))
      expect(line).toContain('{"x-max-length",10}')
      await warren(use(), 'purge_queue', queue)
      await warren(use(), 'delete_queue', queue, '--if-empty')
      expect((await outcome(use(), 'delete_queue', queue)).code).toBe(64)
    })

    it('tags a vhost, and protects it from deletion', async () => {
      const vhost = use().name('vhost')
      await warren(use(), 'add_vhost', vhost, '--description', 'Orders')
      await warren(use(), 'set_vhost_tags', vhost, 'eu', 'test')
      await warren(use(), 'enable_vhost_deletion_protection', vhost)
      expect((await outcome(use(), 'delete_vhost', vhost)).code).not.toBe(0)
      expect((await new HttpApi(use().broker).get(`/vhosts/${vhost}`)).body).toMatchObject({
        description: 'Orders',
        tags: ['eu', 'test'],
      })
      await warren(use(), 'disable_vhost_deletion_protection', vhost)
      await warren(use(), 'delete_vhost', vhost)
    })

    it.each([
      [['node_health_check'], 'Health check passed'],
      [['check_if_metadata_store_is_initialized_with_data'], 'has completed its initialization'],
      [['has_reached_target_cluster_size'], 'has reached its target size'],
      [['check_for_quorum_queues_without_an_elected_leader', '.*'], 'have a leader'],
    ])('passes the check %j', async (line, text) => {
      expect(await warren(use(), ...line)).toContain(text)
    })

    it('fails the check for deprecated features while a transient queue is shared', async () => {
      await (await use().channel()).assertQueue(use().name('transient'), { durable: false })
      expect(await outcome(use(), 'check_if_any_deprecated_features_are_used')).toMatchObject({
        code: 69,
        out: expect.stringContaining('transient_nonexcl_queues'),
      })
    })

    it('adds a user, who can log in until the password is another', async () => {
      const user = use().name('user')
      await warren(use(), 'add_user', user, 'first')
      expect((await outcome(use(), 'add_user', user, 'again')).code).toBe(70)
      expect(await warren(use(), 'authenticate_user', user, 'first')).toContain('Success')
      await warren(use(), 'set_permissions', user, '^mine', '', '')
      const channel = await use().channel(await use().connect({ user, password: 'first' }))
      await channel.assertQueue('mine', { exclusive: true })
      await expect(channel.assertQueue('yours', { exclusive: true })).rejects.toThrow('403')
      await warren(use(), 'change_password', user, 'second')
      expect((await outcome(use(), 'authenticate_user', user, 'first')).code).toBe(65)
      const users = JSON.parse(await warren(use(), 'list_users', '--json'))
      expect(users).toContainEqual({ user, tags: [] })
      await warren(use(), 'delete_user', user)
      expect((await outcome(use(), 'change_password', user, 'x')).code).toBe(67)
    })

    it('clears all limits of a user, also the rate', async () => {
      const { name } = await addAccount(use(), 'management')
      const limits = (): Promise<string> => warren(use(), 'list_user_limits', '--user', name)
      await warren(use(), 'set_user_limits', name, '{"max-publish-rate": 5}')
      expect(await limits()).toContain('max-publish-rate')
      await warren(use(), 'clear_user_limits', name, 'all')
      expect(await limits()).not.toContain('max-publish-rate')
    })

    it('shows listeners only to users with the tag monitoring', async () => {
      const listenersFor = async (tags: string): Promise<Outcome> => {
        const { name } = await addAccount(use(), tags)
        return outcome(use(), 'listeners', '--user', name, '--password', name)
      }
      expect(await listenersFor('management,policymaker')).toMatchObject({
        code: 77,
        err: 'warren: listeners are shown only to users with the tag monitoring\n',
      })
      expect(await listenersFor('monitoring')).toMatchObject({
        code: 0,
        out: expect.stringContaining(String(use().broker.port)),
      })
    })

    it('shows what the memory is used for', async () => {
      const { binary, ...others } = JSON.parse(await warren(use(), 'memory_breakdown', '--json'))
      const shares = Object.values<{ percentage: number }>({ binary, ...others })
      expect(binary.bytes).toBeGreaterThanOrEqual(0)
      expect(shares.reduce((sum, { percentage }) => sum + percentage, 0)).toBeCloseTo(100, 0)
    })

    it('declares, publishes and gets as rabbitmqadmin does', async () => {
      const queue = use().name('q')
      await warren(use(), 'declare', 'queue', `name=${queue}`, 'durable=true')
      await warren(
        use(),
        'declare',
        'binding',
        'source=amq.topic',
        `destination=${queue}`,
        'routing_key=a.#',
      )
      const sent = ['publish', 'exchange=amq.topic', 'routing_key=a.b', 'payload=hello']
      expect(await warren(use(), ...sent)).toBe('Message published\n')
      const [message] = JSON.parse(await warren(use(), 'get', `queue=${queue}`, '--json'))
      expect(message).toMatchObject({ routing_key: 'a.b', payload: 'hello' })
    })

    it('applies a definitions file after it has shown what would change', async () => {
      const name = use().name('q')
      const folder = mkdtempSync(join(tmpdir(), 'warren-apply-'))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      const file = join(folder, 'definitions.json')
      const queue = { vhost: '/', name, durable: true, auto_delete: false, arguments: {} }
      writeFileSync(file, JSON.stringify({ queues: [queue] }))
      const change = `+ queue '${name}' in vhost '/'`
      expect(await warren(use(), 'apply', file, '--plan')).toContain(change)
      expect(await warren(use(), 'list_queues', 'name')).not.toContain(name)
      expect(await warren(use(), 'apply', file)).toContain(change)
      expect(await warren(use(), 'list_queues', 'name')).toContain(name)
      expect(await warren(use(), 'apply', file, '--plan')).not.toContain(change)
    })

    it('tails a queue and an exchange, and consumers still get everything', async () => {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      channel.sendToQueue(queue, Buffer.from('waits already'))
      await channel.waitForConfirms()
      const ofQueue = warren(use(), 'tail', queue, '--count', '2')
      channel.sendToQueue(queue, Buffer.from('comes later'))
      expect(await ofQueue).toMatch(/waits already\n.*comes later\n$/)
      expect(await channel.checkQueue(queue)).toMatchObject({ messageCount: 2 })

      const exchange = use().name('x')
      await channel.assertExchange(exchange, 'direct')
      const ofExchange = warren(use(), 'tail', exchange, '--key', 'k', '--count', '1')
      // It is not known when its queue is bound, so messages are sent until one is printed.
      await repeatUntil(ofExchange, async () => {
        channel.publish(exchange, 'k', Buffer.from('passes'))
        await channel.waitForConfirms()
      })
      expect(await ofExchange).toContain(`${exchange}  k  passes`)
      expect(await warren(use(), 'list_queues', 'name')).not.toContain('warren.tail')
    })

    it('prints what is published and delivered, also what consumers take at once', async () => {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await channel.consume(queue, () => {}, { noAck: true })
      const traced = warren(use(), 'trace', '--queue', queue, '--exchange', '', '--count', '6')
      const tailed = warren(use(), 'tail', queue, '--count', '2')
      // It is not known when their queues are bound.
      await repeatUntil(Promise.all([traced, tailed]), async () => {
        channel.sendToQueue(queue, Buffer.from('passes'))
        await channel.waitForConfirms()
      })
      const events = await traced
      expect(events).toContain(`published  (default)  ${queue}  to ${queue}  by `)
      expect(events).toContain(`delivered  (default)  ${queue}  from ${queue}  to `)
      expect(await tailed).toMatch(new RegExp(`^(\\S+  \\(default\\)  ${queue}  passes\\n){2}$`))
      expect(await warren(use(), 'list_vhosts', 'name', 'tracing')).toContain('/\tfalse')
    })

    it.each([
      ['SIGTERM', (child: ChildProcess) => child.kill('SIGTERM')],
      ['a closed pipe', (child: ChildProcess) => child.stdout?.destroy()],
    ])('turns tracing off again when a trace is ended by %s', async (_, end) => {
      const api = new HttpApi(use().broker)
      const isTraced = async (): Promise<boolean> => (await api.get('/vhosts/%2F')).body.tracing
      const channel = await use().confirmChannel()
      const child = spawn(process.execPath, [main, 'trace'], { env: environmentFor(use()) })
      onTestFinished(() => void child.kill('SIGKILL'))
      await eventually('tracing is on', isTraced)
      end(child)
      // A closed pipe is only noticed when there is something to print.
      await eventually('the trace has ended', async () => {
        channel.publish('amq.fanout', '', Buffer.from('passes'))
        await channel.waitForConfirms()
        return child.exitCode !== null || child.signalCode !== null
      })
      expect(await isTraced()).toBe(false)
    })

    it('says in five lines how the broker is', async () => {
      const { out } = await outcome(use(), 'status')
      expect(out.trimEnd().split('\n')).toHaveLength(5)
      expect(out).toMatch(/^Warren .* on .*, up .*\nMessages .*\nClients .*\nRoom .*\nTo do /)
    })
  },
  { listen: ['http'], profiles: CORE_PROFILES.slice(1) },
)

async function repeatUntil(end: Promise<unknown>, act: () => Promise<void>): Promise<void> {
  let hasEnded = false
  void Promise.allSettled([end]).then(() => {
    hasEnded = true
  })
  await eventually('the command ends', () => act().then(() => hasEnded))
}
