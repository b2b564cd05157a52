import { once } from 'node:events'
import type { Server, Socket } from 'node:net'
import { connect } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readFrame, writeFrame } from '../../../../core/cluster/node/frames.ts'
import { unfinishedMax } from '../../../../core/cluster/node/handshake-limit.ts'
import { NodeLinks } from '../../../../core/cluster/node/node-links.ts'
import { freePort } from '../../../support/free-port.ts'

/** A node that answers each link with the port that it comes from. */
async function listening(): Promise<{ links: NodeLinks; server: Server }> {
  const own = { name: 'a@127.0.0.1', host: '127.0.0.1', port: await freePort() }
  const links = new NodeLinks(own, Buffer.alloc(32, 'key'))
  const server = await links.listen((_, socket) => writeFrame(socket, socket.remotePort))
  onTestFinished(() => {
    links.drop(own.name)
    server.close()
  })
  return { links, server }
}

/** Such a node that has prepared a bridge to itself. */
async function prepared(): Promise<{ spare: Socket; open: () => Promise<number> }> {
  const { links, server } = await listening()
  const { own } = links
  links.prepareBridge(own)
  const [spare] = (await once(server, 'secureConnection')) as [Socket]
  // After a further handshake, the client's side of the first one is complete too.
  await links.open(own, { purpose: 'pings' })
  const open = async (): Promise<number> =>
    readFrame(await links.open(own, { purpose: 'bridge', group: 0, node: own.name }))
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

/** Opens sockets that send nothing, and returns the server's side of them. */
async function silentSockets(
  server: Server,
  localAddress: string,
  count: number,
): Promise<Socket[]> {
  const { port } = server.address() as { port: number }
  const accepted: Socket[] = []
  while (accepted.length < count) {
    const socket = connect({ host: '127.0.0.1', port, localAddress }).on('error', () => {})
    onTestFinished(() => void socket.destroy())
    accepted.push(...(await once(server, 'connection')))
  }
  return accepted
}

test.runIf(process.platform === 'linux')(
  'a flood of unfinished handshakes closes only its own oldest sockets',
  async () => {
    const { links, server } = await listening()
    const [slow] = await silentSockets(server, '127.0.0.3', 1)
    const flood = await silentSockets(server, '127.0.0.2', unfinishedMax + 9)
    expect(flood.map(({ destroyed }) => destroyed)).toEqual(flood.map((_, index) => index < 10))
    expect(await readFrame(await links.open(links.own, { purpose: 'pings' }))).toBeTypeOf('number')
    expect(slow?.destroyed).toBe(false)
  },
)

test('an address that has proved the secret may have any number of handshakes', async () => {
  const { links, server } = await listening()
  await links.open(links.own, { purpose: 'pings' })
  const sockets = await silentSockets(server, '127.0.0.1', unfinishedMax + 1)
  expect(sockets.filter(({ destroyed }) => destroyed)).toEqual([])
})

test('keys are exchanged by the cheapest curve, whichever the system prefers', async () => {
  const { links } = await listening()
  const socket = (await links.open(links.own, { purpose: 'pings' })) as TLSSocket
  expect(socket.getEphemeralKeyInfo()).toMatchObject({ name: 'X25519' })
})

test('both ends of a bridge count its bytes alike, under the same id', async () => {
  const [{ links: near }, { links: far }] = [await listening(), await listening()]
  const socket = await near.open(far.own, { purpose: 'bridge', group: 0, node: near.own.name })
  await readFrame(socket)
  const [id = ''] = Object.keys(near.watch.sentBytes())
  expect(far.watch.sentBytes()).toEqual({ [id]: socket.bytesRead })
  socket.destroy()
  await expect.poll(() => near.watch.sentBytes()).toEqual({})
})

test('a bridge that its reader holds back does not count as dead, however much waits', async () => {
  const [{ links: near }, { links: far, server }] = [await listening(), await listening()]
  const accepted = once(server, 'secureConnection')
  const socket = await near.open(far.own, { purpose: 'bridge', group: 0, node: near.own.name })
  await readFrame(socket)
  const [farSocket] = (await accepted) as [Socket]
  farSocket.write(Buffer.alloc(30e6))
  // As when a node passes on one chunk, and finds no room for the next.
  await once(socket.once('data', () => socket.pause()).resume(), 'pause')
  await expect
    .poll(() => socket.readableLength)
    .toBeGreaterThanOrEqual(socket.readableHighWaterMark)
  for (let now = 0; now < 60_000; now += 200)
    expect(near.watch.closeDead(far.own.name, far.watch.sentBytes(), now)).toBe(false)
  socket.destroy()
})

test.each([
  ['is refused if the first one goes on answering', true],
  ['is let in if the first one has died', false],
])('a second process with the name of a node %s', async (_, goesOn) => {
  const [{ links: second }, { links: judge }] = [await listening(), await listening()]
  const { name } = second.own
  second.onNameTaken = vi.fn()
  judge.holders.onAnswer(name, 'first')
  const asked = vi.spyOn(judge.holders, 'isHeldByOther')
  const outcome = second.open(judge.own, { purpose: 'pings' }).then(() => 'let in', String)
  await expect.poll(() => asked).toHaveBeenCalled()
  if (goesOn) judge.holders.onAnswer(name, 'first')
  else judge.holders.onPingsEnded(name)
  expect(await outcome).toMatch(goesOn ? 'another process already runs as this node' : 'let in')
  expect(second.onNameTaken).toHaveBeenCalledTimes(goesOn ? 1 : 0)
})

test('a node of another protocol is refused, and both nodes are told what to do', async () => {
  const [{ links }, { links: other }] = [await listening(), await listening()]
  Object.assign(other, { terms: 'protocol 8' })
  const advice = ': these versions of Warren cannot work together, so upgrade the remaining nodes'
  const refusalBy = (refuser: NodeLinks, asker: NodeLinks) =>
    asker.open(refuser.own, { purpose: 'pings' }).catch(({ message }) => message.split(advice))
  expect(await refusalBy(links, other)).toEqual([
    expect.stringMatching(/with protocol \d+, but this node has protocol 8$/),
    ', one at a time',
  ])
  // Release 7c31f837 gives no advice in its own refusal.
  Object.assign(other, { refusalOf: () => 'it is a with protocol 8, but this node has protocol 9' })
  expect(await refusalBy(other, links)).toHaveLength(2)
})
