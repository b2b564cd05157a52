import { once } from 'node:events'
import type { Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { readFrame, writeFrame } from '../../../core/cluster-node/frames.ts'
import { NodeLinks } from '../../../core/cluster-node/node-links.ts'
import { freePort } from '../../support/broker.ts'

/** A node that has prepared a bridge to itself, and answers each link with the port that it comes from. */
async function prepared(): Promise<{ spare: Socket; open: () => Promise<number> }> {
  const own = { name: 'a@127.0.0.1', host: '127.0.0.1', port: await freePort() }
  const links = new NodeLinks(own, Buffer.alloc(32, 'key'), 1)
  const server = await links.listen((_, socket) => writeFrame(socket, socket.remotePort))
  onTestFinished(() => {
    links.drop(own.name)
    server.close()
  })
  links.prepareBridge(own)
  const [spare] = (await once(server, 'secureConnection')) as [Socket]
  // After a further handshake, the client's side of the first one is complete too.
  await links.open(own, { purpose: 'pings' })
  const open = async (): Promise<number> =>
    readFrame(await links.open(own, { purpose: 'bridge', node: own.name }))
  return { spare, open }
}

test('a connection that was made in advance becomes the next bridge, and only that', async () => {
  const { spare, open } = await prepared()
  expect(await open()).toBe(spare.remotePort)
  expect(await open()).not.toBe(spare.remotePort)
})

test('if the other node has closed that connection, it costs at most one attempt', async () => {
  const { spare, open } = await prepared()
  spare.destroy()
  await expect(open().catch(open)).resolves.toBeTypeOf('number')
})
