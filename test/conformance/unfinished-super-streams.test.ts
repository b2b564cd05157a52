// A crash can end the creation of a super stream after any of its steps. The repeated request does the rest.

import { describe, expect, it, onTestFinished } from 'vitest'
import { HttpApi } from '../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'
import { Command, StreamPeer, text, u32 } from '../support/stream-peer.ts'

describeBrokers(
  'a super stream whose creation was cut short',
  (use) => {
    const api = () => new HttpApi(use().broker)
    const keysOf = (count: number) => Array.from({ length: count }, (_, index) => `${index}`)
    const list = (items: string[]) => Buffer.concat([u32(items.length), ...items.map(text)])
    const creators = {
      HTTP: async (name: string, partitions: number) =>
        (await api().put(`/stream/super-streams/%2F/${name}`, { partitions })).status === 204,
      'the stream protocol': async (name: string, count: number) => {
        const peer = await StreamPeer.login(use().broker.portOf('stream'), 'guest')
        onTestFinished(() => peer.end())
        const keys = keysOf(count)
        const fields = [text(name), list(keys.map((key) => `${name}-${key}`)), list(keys), u32(0)]
        return (await peer.call(Command.createSuperStream, ...fields)).code === 1
      },
    }

    /** Takes the first `count` of the five steps to a super stream with two partitions, and returns its name. */
    async function begin(
      count: number,
      mark: object = { 'x-super-stream': true },
      orderType = 'long',
    ) {
      const channel = await use().channel()
      const name = use().name('super')
      const steps = [
        () => channel.assertExchange(name, 'direct', { arguments: mark }),
        ...[0, 1].map(
          (i) => () =>
            channel.assertQueue(`${name}-${i}`, { arguments: { 'x-queue-type': 'stream' } }),
        ),
        ...[0, 1].map(
          (i) => () =>
            channel.bindQueue(`${name}-${i}`, name, `${i}`, {
              'x-stream-partition-order': { '!': orderType, value: i },
            }),
        ),
      ]
      for (const step of steps.slice(0, count)) await step()
      onTestFinished(async () => {
        for (const key of keysOf(3)) await api().delete(`/queues/%2F/${name}-${key}`)
      })
      return name
    }

    async function boundKeys(name: string): Promise<string[]> {
      const { body } = await api().get(`/exchanges/%2F/${name}/bindings/source`)
      return body.map(({ routing_key }: { routing_key: string }) => routing_key)
    }

    describe.each(Object.entries(creators))('by %s', (_, create) => {
      it.each([1, 2, 3, 4])('is completed after step %i', async (steps) => {
        const name = await begin(steps)
        expect(await create(name, 2)).toBe(true)
        expect(await boundKeys(name)).toEqual(['0', '1'])
        expect(await create(name, 2)).toBe(false)
      })

      it('is not confused with a smaller one, or with another exchange', async () => {
        const [whole, plain] = [await begin(5), await begin(1, {})]
        expect([await create(whole, 3), await create(plain, 2)]).toEqual([false, false])
        expect([await boundKeys(whole), await boundKeys(plain)]).toEqual([['0', '1'], []])
      })

      it('gets no second binding beside one that a client has made', async () => {
        const name = await begin(4, undefined, 'int')
        expect([await create(name, 2), await boundKeys(name)]).toEqual([false, ['0']])
      })

      it('keeps its streams if the rest is refused', async () => {
        const name = await begin(2)
        await api().put(`/queues/%2F/${name}-1`, { durable: true })
        expect(await create(name, 2)).toBe(false)
        expect((await api().get(`/queues/%2F/${name}-0`)).status).toBe(200)
      })
    })
  },
  { listen: ['http', 'stream'], profiles: CORE_PROFILES.slice(1), warrenOnly: true },
)
