// A STOMP connection declares the queue of a /queue destination once, and somebody may delete it afterwards.

import { expect, it, onTestFinished } from 'vitest'
import { drain } from '../support/clients.ts'
import { describeBrokers } from '../support/profiles.ts'
import { StompClient } from '../support/stomp-client.ts'

describeBrokers(
  'a SEND to a queue that was deleted',
  (use) => {
    async function start() {
      const channel = await use().channel()
      const client = await StompClient.login(use().broker.portOf('stomp'))
      onTestFinished(() => client.destroy())
      const queue = use().name('q')
      const destination = `/queue/${queue}`
      await client.done('SEND', { destination }, 'before')
      await channel.deleteQueue(queue)
      return { channel, client, destination, queue }
    }

    it('gets no receipt, and the next one makes the queue again', async () => {
      const { channel, client, destination, queue } = await start()
      await expect(client.done('SEND', { destination }, 'lost')).rejects.toThrow('was deleted')
      await client.done('SEND', { destination }, 'after')
      expect(await drain(channel, queue)).toEqual(['after'])
    })

    it('gets an ERROR without having asked for a receipt, and takes that of no other', async () => {
      const { channel, client, destination, queue } = await start()
      client.send('SEND', { destination }, 'm')
      await client.done('SEND', { destination: '/topic/other' })
      expect(`${(await client.expect('ERROR')).body}`).toContain(`'${queue}' was deleted`)
      client.send('SEND', { destination }, 'n')
      await client.done('SEND', { destination }, 'o')
      expect(await drain(channel, queue)).toEqual(['n', 'o'])
    })

    it('fails its COMMIT', async () => {
      const { client, destination } = await start()
      client.send('BEGIN', { transaction: 't' })
      client.send('SEND', { destination, transaction: 't' })
      await expect(client.done('COMMIT', { transaction: 't' })).rejects.toThrow('was deleted')
    })
  },
  { listen: ['stomp'], warrenOnly: true },
)
