// A check that fails only for a moment in a real cluster, so it gets a node that stays in that state.

import Fastify from 'fastify'
import { expect, test } from 'vitest'
import { loadConfig } from '../../../core/node/config/load.ts'
import type { Api } from '../../../gateways/http/api.ts'
import { addHealthRoutes } from '../../../gateways/http/routes/health.ts'
import { createNodeWords } from '../../../shared/bus/link.ts'
import { newNode, queueDeclare, table } from '../../core/model/topology/fixture.ts'

test.each([
  ['all-vhosts', 503],
  ['vhost/%2F', 503],
  ['all-vhosts/pattern/rder', 503],
  ['all-vhosts/pattern/other', 200],
])('while a quorum queue has no leader, the check %s answers %i', async (path, status) => {
  const node = newNode()
  // Its name puts it in group 1.
  node.must(queueDeclare('orders', { arguments: table({ 'x-queue-type': 'quorum' }) }))
  const set = ['cluster.nodes=a@one,b@two,c@three', 'cluster.node=a@one', 'cluster.leaders=3']
  const { config } = loadConfig({ env: {}, set: [...set, `cluster.secret=${'s'.repeat(32)}`] })
  const host = { members: [{ name: 'a@one', groups: [0, 2] }], settings: config }
  const server = Fastify()
  server.decorateRequest('user', { getter: () => ({ name: 'ann', tags: ['monitoring'] }) })
  addHealthRoutes(server, { host, topology: node.topology } as unknown as Api)
  const url = `/api/health/checks/quorum-queues-without-elected-leaders/${path}`
  expect((await server.inject(url)).statusCode).toBe(status)
})

test.each([
  [1, 200],
  [2, 503],
])(
  '%i connections are counted without asking the gateways for them',
  async (connections, status) => {
    const statistics = { clientCounts: () => ({ connections }) }
    const server = Fastify()
    addHealthRoutes(server, { settings: { max_connections: 2 }, statistics } as unknown as Api)
    const answer = await server.inject('/api/health/checks/below-node-connection-limit')
    expect(answer.statusCode).toBe(status)
  },
)

test.each([
  ['health/checks/node-is-quorum-critical', 503],
  ['healthchecks/node', 404],
])('a node that is not among the members answers %s with %i', async (path, status) => {
  const host = {
    members: [{ name: 'a@one' }],
    port: { nodeWords: new Int32Array(createNodeWords()) },
  }
  const server = Fastify()
  server.addHook('onRequest', async ({ raw }) => {
    Object.assign(raw.socket, { clusterNode: 'd@four' })
  })
  addHealthRoutes(server, { host } as unknown as Api)
  expect((await server.inject(`/api/${path}`)).statusCode).toBe(status)
})
