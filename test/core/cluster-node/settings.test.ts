// What keeps a node out of a cluster in which it does not belong.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { openClusterDirectory } from '../../../core/cluster-node/cluster-directory.ts'
import { planCluster } from '../../../core/cluster-node/cluster-plan.ts'
import { NodeLinks } from '../../../core/cluster-node/node-links.ts'
import { loadConfig } from '../../../core/config/load.ts'
import { openDataDirectory } from '../../../core/store/files/node-directory.ts'
import { freePort } from '../../support/broker.ts'

function planOf(...set: string[]) {
  return planCluster(
    loadConfig({ set, env: { RABBITMQ_ERLANG_COOKIE: 'sixteen or more letters' } }).config,
  )
}

test("RabbitMQ's settings name the nodes, and the host name tells which one this is", () => {
  const names = ['r@one.invalid', `r@${hostname()}`, 'r@two.invalid']
  const plan = planOf(
    ...names.map((name, i) => `cluster_formation.classic_config.nodes.${i + 1}=${name}`),
  )
  expect(plan.own).toEqual({ name: names[1], host: hostname(), port: 25672 })
})

test.each([
  [['cluster.nodes=a@x,b@y'], /three or five/],
  [['cluster.nodes=a@x,b@x,c@y'], /address of its own/],
  [['cluster.nodes=x,y,z'], /name@host/],
  [['cluster.nodes=a@x,b@y,c@z', 'cluster.secret=short'], /cluster.secret/],
  [['cluster.nodes=a@x,b@y,c@z'], /set cluster.node to one of a@x, b@y, c@z/],
  [['cluster_formation.peer_discovery_backend=dns'], /classic_config/],
])('%j is refused', (set, reason) => {
  expect(() => planOf(...set)).toThrow(reason)
})

test('a data directory serves only the node that has made it', async () => {
  const folderWith = (file: string, text: string): string => {
    const folder = mkdtempSync(join(tmpdir(), 'warren-cluster-directory-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    writeFileSync(join(folder, file), text)
    return folder
  }
  const plan = planOf('cluster.nodes=a@x,b@y,c@z', 'cluster.node=a@x')
  const other = JSON.stringify({ node: 'a@x', nodes: 'a@x, b@y, d@w' })
  await expect(openClusterDirectory(folderWith('node.json', '{}'), plan)).rejects.toThrow(
    /single node/,
  )
  await expect(openClusterDirectory(folderWith('cluster.json', other), plan)).rejects.toThrow(
    /cannot be added/,
  )
  await expect(openDataDirectory(folderWith('cluster.json', other), 1, false)).rejects.toThrow(
    /cluster node/,
  )
})

test('nodes with another secret or other nodes are refused with the reason', async () => {
  const first = `a@127.0.0.1:${await freePort()}`
  const linksOf = (own: string, third: string, key: string) =>
    new NodeLinks(
      planOf(`cluster.nodes=${first},b@y,${third}`, `cluster.node=${own}`),
      Buffer.alloc(32, key),
    )
  const served: string[] = []
  const server = await linksOf('a@127.0.0.1', 'c@z', 'right').listen(
    async ({ purpose }, socket) => {
      served.push(purpose)
      socket.destroySoon()
    },
  )
  onTestFinished(() => void server.close())
  const open = (third: string, key: string) =>
    linksOf('b@y', third, key).open('a@127.0.0.1', { purpose: 'snapshot' })
  await expect(open('c@z', 'wrong')).rejects.toThrow(/cluster.secret/)
  await expect(open('d@w', 'right')).rejects.toThrow(/c@z, but this node has .*d@w/)
  expect(served).toEqual([])
  ;(await open('c@z', 'right')).destroy()
  await expect.poll(() => served).toEqual(['snapshot'])
})

test('the files for Docker and Kubernetes have settings that make a cluster', () => {
  const page = readFileSync(new URL('../../../core/cluster/DEPLOYMENT.md', import.meta.url), 'utf8')
  const documents = [...page.matchAll(/```yaml\n(.*?)```/gs)].flatMap(([, text = '']) =>
    parseAllDocuments(text, { merge: true }),
  )
  expect(documents.flatMap(({ errors }) => errors)).toEqual([])
  const compose = documents[0]?.toJS().services.mq2.environment
  const [{ name, value }] = documents.at(-1)?.toJS().spec.template.spec.containers[0].env ?? []
  for (const [host, env] of [
    ['mq2', compose],
    ['mq-1.mq-nodes', { ...compose, [name]: value }],
  ]) {
    const { config, warnings } = loadConfig({ env, set: [`cluster.node=warren@${host}`] })
    expect([planCluster(config).own.host, warnings]).toEqual([host, []])
  }
})
