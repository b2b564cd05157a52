// What Prometheus finds on its port. The names are RabbitMQ's.

import { expect, it } from 'vitest'
import { scrape } from '../../support/metrics.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import { connectAsGuest, streams } from '../../support/stream-library.ts'
import { eventually } from '../../support/wait.ts'

describeBrokers(
  'metrics for Prometheus',
  (use) => {
    it('count the messages of all queues together', async () => {
      const { broker } = use()
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const before = await scrape(broker)
      for (let i = 0; i < 5; i++) channel.sendToQueue(queue, Buffer.from('x'))
      await channel.waitForConfirms()
      const after = await scrape(broker)
      const grown = (name: string): number => after.sum(name) - before.sum(name)
      expect(grown('rabbitmq_queue_messages_ready')).toBe(5)
      expect(grown('rabbitmq_queue_messages_published_total')).toBe(5)
      expect(grown('rabbitmq_exchange_messages_published_total')).toBe(5)
      expect(after.types.get('rabbitmq_queue_messages_ready')).toBe('gauge')
      expect(after.types.get('rabbitmq_queue_messages_published_total')).toBe('counter')
    })

    it('tell each queue by its name, where they are asked to', async () => {
      const { broker } = use()
      const channel = await use().confirmChannel()
      const queue = use().name('odd "name"\\')
      await channel.assertQueue(queue)
      channel.sendToQueue(queue, Buffer.from('x'))
      await channel.waitForConfirms()
      const labels = { vhost: '/', queue }
      const all = await scrape(broker, '/metrics/per-object')
      expect(all.value('rabbitmq_queue_messages_ready', labels)).toBe(1)
      expect(all.value('rabbitmq_queue_consumers', labels)).toBe(0)

      const some = await scrape(broker, '/metrics/detailed?family=queue_coarse_metrics&vhost=%2F')
      expect(some.value('rabbitmq_detailed_queue_messages', labels)).toBe(1)
      expect(some.all('rabbitmq_detailed_queue_consumers')).toEqual([])
      const others = await scrape(broker, '/metrics/detailed?family=queue_coarse_metrics&vhost=no')
      expect(others.all('rabbitmq_detailed_queue_messages')).toEqual([])
    })

    it('have what the alerts of the Kubernetes operator ask for', async () => {
      const { broker } = use()
      const channel = await use().confirmChannel()
      const [queue, other] = [use().name('q'), use().name('other')]
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': 'quorum' } })
      await channel.assertQueue(other)
      await channel.consume(queue, () => {})
      for (const families of ['', '&family=queue_metrics', '&family=constructor']) {
        const path = `/metrics/detailed?family=queue_consumer_count${families}`
        const some = await scrape(broker, `${path}&queue=${encodeURIComponent(`^${queue}$`)}`)
        expect(some.all('rabbitmq_detailed_queue_consumers')).toMatchObject([
          { labels: { vhost: '/', queue }, value: 1 },
        ])
        expect(some.all('rabbitmq_detailed_queue_info')).toMatchObject([
          { labels: { queue, queue_type: 'rabbit_quorum_queue', membership: 'leader' }, value: 1 },
        ])
      }
      await expect(scrape(broker, '/metrics/detailed?queue=(')).rejects.toThrow(': 400')

      const paths = ['/metrics', '/metrics/per-object']
      const read = () => Promise.all(paths.map((path) => scrape(broker, path)))
      const before = await read()
      for (const mandatory of [false, false, true])
        channel.publish('amq.direct', 'nowhere', Buffer.from('x'), { mandatory })
      await channel.waitForConfirms()
      const after = await read()
      const grown = (how: string): number[] => {
        const name = `rabbitmq_channel_messages_unroutable_${how}_total`
        return after.map((metrics, i) => metrics.sum(name) - (before[i]?.sum(name) ?? 0))
      }
      expect(grown('dropped')).toEqual([2, 2])
      expect(grown('returned')).toEqual([1, 1])
    })

    it('tell what clients of the stream protocol do, and how far they lag', async () => {
      const { broker } = use()
      const before = await scrape(broker)
      const grown = async (name: string): Promise<number> => {
        const [metric, labels] = [`rabbitmq_global_${name}`, { protocol: 'stream' }]
        return (await scrape(broker)).sum(metric, labels) - before.sum(metric, labels)
      }
      const client = await connectAsGuest(broker.portOf('stream'))
      const stream = use().name('stream')
      await client.createStream({ stream, arguments: {} })
      await expect(client.deleteStream({ stream: use().name('missing') })).rejects.toThrow()
      const publisher = await client.declarePublisher({ stream })
      // It has credit for one chunk, and gives no more.
      const creditPolicy = {
        onSubscription: () => 1,
        onChunkReceived() {},
        onChunkCompleted() {},
      } as never
      await client.declareConsumer(
        { stream, offset: streams.Offset.first(), creditPolicy },
        () => {},
      )
      for (const total of [1, 2, 3]) {
        await publisher.send(Buffer.from('x'))
        await publisher.flush()
        await eventually('it is in a chunk of its own', async () => {
          const lags = await scrape(broker, '/metrics/detailed?family=stream_consumer_metrics')
          const lag = lags.value('rabbitmq_detailed_stream_consumer_max_offset_lag', {
            queue: stream,
          })
          return lag === total - 1 && (await grown('messages_delivered_total')) === 1
        })
      }
      expect((await scrape(broker)).value('rabbitmq_stream_consumer_max_offset_lag')).toBe(2)
      const missed = 'stream_error_stream_does_not_exist_total'
      await eventually('the error counts', async () => (await grown(missed)) === 1)
      expect([await grown('publishers'), await grown('consumers')]).toEqual([1, 1])
      await client.close()
      await eventually(
        'both are gone',
        async () => (await grown('publishers')) === 0 && (await grown('consumers')) === 0,
      )
    })

    it('tell each connection and channel by its name, where they are asked to', async () => {
      const { broker } = use()
      const connection = await use().connect()
      const channel = await use().confirmChannel(connection)
      await channel.prefetch(7)
      const before = await scrape(broker, '/metrics/per-object')
      channel.publish('amq.fanout', '', Buffer.alloc(10_000))
      await channel.waitForConfirms()
      const all = await scrape(broker, '/metrics/per-object')
      const [own] = all
        .all('rabbitmq_consumer_prefetch')
        .filter(({ labels, value }) => value === 7 && labels['user'] === 'guest')
      if (own === undefined) throw new Error('the channel is not told of')
      const { channel: name = '', connection: socket = '', vhost = '' } = own.labels
      expect(name).toBe(`${socket} (1)`)
      expect(all.value('rabbitmq_channel_messages_published_total', { channel: name })).toBe(1)
      expect(all.value('rabbitmq_channel_messages_confirmed_total', { channel: name })).toBe(1)
      const bytes = { connection: socket, vhost }
      const received = 'rabbitmq_connection_incoming_bytes_total'
      const grown = (all.value(received, bytes) ?? 0) - (before.value(received, bytes) ?? 0)
      expect(grown).toBeGreaterThan(10_000)

      const family = '/metrics/detailed?family=connection_metrics'
      const some = await scrape(broker, `${family}&vhost=%2F`)
      expect(some.value('rabbitmq_detailed_connection_channels', bytes)).toBe(1)
      expect(some.all('rabbitmq_detailed_channel_consumers')).toEqual([])
      const others = await scrape(broker, `${family}&vhost=no`)
      expect(others.all('rabbitmq_detailed_connection_channels')).toEqual([])
    })

    it('tell what the memory is used for', async () => {
      const metrics = await scrape(use().broker, '/metrics/memory-breakdown')
      const parts = ['binary_heap', 'management_stats_db', 'other_system'].map((part) =>
        metrics.value(`rabbitmq_memory_${part}_bytes`),
      )
      expect(parts.every((bytes) => bytes !== undefined)).toBe(true)
      expect(parts.reduce<number>((sum, bytes = 0) => sum + bytes, 0)).toBeGreaterThan(10_000_000)
    })

    it('tell what clients do, by protocol and by type of queue', async () => {
      const { broker } = use()
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      const before = await scrape(broker)
      channel.sendToQueue(queue, Buffer.alloc(50))
      channel.sendToQueue(queue, Buffer.alloc(5000))
      channel.publish('amq.fanout', '', Buffer.alloc(0))
      await channel.waitForConfirms()
      const got = await channel.get(queue)
      if (got === false) throw new Error('there was a message')
      channel.ack(got)
      await channel.get(queue, { noAck: true })
      await channel.get(queue)
      let after = await scrape(broker)
      const grown = (name: string, labels = {}): number =>
        after.sum(`rabbitmq_${name}`, labels) - before.sum(`rabbitmq_${name}`, labels)
      await eventually('the acknowledgement counts', async () => {
        after = await scrape(broker)
        return grown('global_messages_acknowledged_total') === 1
      })
      const client = { protocol: 'amqp091' }
      expect(grown('global_messages_received_total', client)).toBe(3)
      expect(grown('global_messages_received_confirm_total', client)).toBe(3)
      expect(grown('global_messages_confirmed_total', client)).toBe(3)
      expect(grown('global_messages_routed_total', client)).toBe(2)
      expect(grown('global_messages_unroutable_dropped_total', client)).toBe(1)
      expect(grown('message_size_bytes_sum', client)).toBe(5050)
      expect(grown('message_size_bytes_bucket', { ...client, le: '100.0' })).toBe(2)
      expect(grown('message_size_bytes_bucket', { ...client, le: '1000.0' })).toBe(2)
      expect(grown('message_size_bytes_bucket', { ...client, le: '1e+06' })).toBe(3)
      const type = { queue_type: 'rabbit_classic_queue' }
      expect(grown('global_messages_delivered_total', type)).toBe(2)
      expect(grown('global_messages_delivered_get_manual_ack_total', type)).toBe(1)
      expect(grown('global_messages_delivered_get_auto_ack_total', type)).toBe(1)
      expect(grown('global_messages_get_empty_total', type)).toBe(1)
    })

    it('tell why messages have died', async () => {
      const { broker } = use()
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      await channel.assertQueue(queue, {
        arguments: { 'x-max-length': 1, 'x-dead-letter-exchange': 'amq.fanout' },
      })
      const before = await scrape(broker)
      channel.sendToQueue(queue, Buffer.from('one'))
      channel.sendToQueue(queue, Buffer.from('two'))
      await channel.waitForConfirms()
      const got = await channel.get(queue)
      if (got === false) throw new Error('there was a message')
      channel.reject(got, false)
      const labels = { queue_type: 'rabbit_classic_queue', dead_letter_strategy: 'at_most_once' }
      await eventually('both have died', async () => {
        const after = await scrape(broker)
        return ['maxlen', 'rejected'].every((reason) => {
          const name = `rabbitmq_global_messages_dead_lettered_${reason}_total`
          return after.sum(name, labels) - before.sum(name, labels) === 1
        })
      })
    })

    it('tell how many connections, channels and queues come and go', async () => {
      const { broker } = use()
      const before = await scrape(broker)
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue)
      await channel.assertQueue(queue)
      await channel.deleteQueue(queue)
      const open = await scrape(broker)
      const grown = (name: string): number =>
        open.sum(`rabbitmq_${name}`) - before.sum(`rabbitmq_${name}`)
      expect(grown('channels_opened_total')).toBeGreaterThan(0)
      expect(grown('queues_declared_total')).toBe(2)
      expect(grown('queues_created_total')).toBe(1)
      expect(grown('queues_deleted_total')).toBe(1)
      expect(open.value('rabbitmq_connections')).toBeGreaterThan(0)
      await channel.close()
      await eventually('the channel is gone', async () => {
        const { samples } = await scrape(broker)
        const value = (name: string): number => samples.find((s) => s.name === name)?.value ?? 0
        const left =
          value('rabbitmq_channels_opened_total') - value('rabbitmq_channels_closed_total')
        return value('rabbitmq_channels') === left && left < (open.value('rabbitmq_channels') ?? 0)
      })
    })

    it('describe the node, and what dashboards join them with', async () => {
      const metrics = await scrape(use().broker)
      expect(metrics.value('rabbitmq_process_resident_memory_bytes')).toBeGreaterThan(10_000_000)
      expect(metrics.value('rabbitmq_process_open_fds')).toBeGreaterThan(5)
      expect(metrics.value('rabbitmq_erlang_uptime_seconds')).toBeGreaterThan(0)
      expect(metrics.value('rabbitmq_alarms_memory_used_watermark')).toBe(0)
      expect(metrics.value('rabbitmq_build_info')).toBe(1)
      const [identity] = metrics.all('rabbitmq_identity_info')
      expect(identity?.labels).toMatchObject({ rabbitmq_endpoint: 'aggregated' })
      expect(identity?.labels['rabbitmq_cluster_permanent_id']).toMatch(/^rabbitmq-cluster-id-./)
      expect(identity?.labels['rabbitmq_node']).toMatch(/./)
    })

    it('are all that there is on their port, compressed if Prometheus likes', async () => {
      const { broker } = use()
      const base = `http://${broker.host}:${broker.portOf('http/prometheus')}`
      const packed = await fetch(`${base}/metrics`, { headers: { 'accept-encoding': 'gzip' } })
      expect(packed.headers.get('content-encoding')).toBe('gzip')
      expect(await packed.text()).toContain('\nrabbitmq_queue_messages_ready ')
      const plain = await fetch(`${base}/metrics`, { headers: { 'accept-encoding': 'identity' } })
      expect(plain.headers.get('content-encoding')).toBeNull()
      expect((await fetch(`${base}/api/overview`)).status).toBe(404)
    })
  },
  { listen: ['http/prometheus', 'stream'], alone: true, profiles: CORE_PROFILES, warrenOnly: true },
)
