// What keeps a node out of a cluster in which it does not belong.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import {
  openClusterDirectory,
  readIdentity,
  writeIdentity,
} from '../../../../core/cluster/node/cluster-directory.ts'
import type { Seeds } from '../../../../core/cluster/node/cluster-plan.ts'
import { readSeeds } from '../../../../core/cluster/node/cluster-plan.ts'
import { Formation } from '../../../../core/cluster/node/formation.ts'
import { writeFrame } from '../../../../core/cluster/node/frames.ts'
import { NodeLinks } from '../../../../core/cluster/node/node-links.ts'
import { firstList, withNode, withoutNode } from '../../../../core/cluster/rules/member-list.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { openDataDirectory } from '../../../../core/store/files/node-directory.ts'
import { isClustered } from '../../../../shared/config/cluster-settings.ts'
import { createLog } from '../../../../shared/log.ts'
import { freePort } from '../../../support/free-port.ts'

function configOf(...set: string[]) {
  return loadConfig({ set, env: { RABBITMQ_ERLANG_COOKIE: 'sixteen or more letters' } }).config
}

const planOf = (...set: string[]) => readSeeds(configOf(...set)) as Seeds

test("RabbitMQ's settings name the nodes, and the host name tells which one this is", () => {
  const names = ['r@one.invalid', `r@${hostname()}`, 'r@two.invalid']
  const plan = planOf(
    ...names.map((name, i) => `cluster_formation.classic_config.nodes.${i + 1}=${name}`),
  )
  expect(plan.own).toEqual({ name: names[1], host: hostname(), port: 25672 })
})

test.each([
  [1, [0, 1, 2]],
  [3, [0, 1, 2, 3]],
])("with RabbitMQ's settings for Kubernetes, pod %i asks the pods %j", (own, all) => {
  const nameOf = (number: number) => `rabbit@mq-2-server-${number}.mq-2.shop`
  const ignored = [
    'cluster_partition_handling=autoheal',
    'cluster_formation.k8s.host=kubernetes.default',
    'cluster_formation.node_cleanup.interval=10',
  ]
  const { config, passedOver } = loadConfig({
    set: [
      ...ignored,
      'cluster_formation.peer_discovery_backend=rabbit_peer_discovery_k8s',
      'queue_master_locator=min-masters',
      'total_memory_available_override_value=2GB',
    ],
    env: { RABBITMQ_NODENAME: nameOf(own), RABBITMQ_ERLANG_COOKIE: 's'.repeat(16) },
  })
  expect(passedOver.map(({ key }) => key)).toEqual(ignored.map((line) => line.split('=')[0]))
  expect(isClustered(config)).toBe(true)
  expect(readSeeds(config)?.nodes.map(({ name }) => name)).toEqual(all.map(nameOf))
})

test.each([
  ['ordinal_start=10', 'r@a-11.s', ['r@a-10.s', 'r@a-11.s', 'r@a-12.s']],
  ['seed_node=r@a-1.s', 'r@a-2.s', ['r@a-0.s', 'r@a-1.s', 'r@a-2.s']],
  ['seed_node=r@a-0.s', 'r@b-0.t', ['r@a-0.s', 'r@a-1.s', 'r@a-2.s', 'r@b-0.t']],
])('in Kubernetes with %s, %s asks %j', (line, own, names) => {
  const { nodes } = planOf(
    'cluster_formation.peer_discovery_backend=k8s',
    `cluster_formation.k8s.${line}`,
    `cluster.node=${own}`,
  )
  expect(nodes.map(({ name }) => name)).toEqual(names)
})

test.each([
  [['cluster.nodes=a@x,b@y'], /3 to 15/],
  [['cluster.nodes=a@x,b@x,c@y'], /address of its own/],
  [['cluster.nodes=x,y,z'], /name@host/],
  [['cluster.nodes=a@x,b@y,c@z', 'cluster.secret=short'], /cluster.secret/],
  [['cluster.nodes=a@x,b@y,c@z'], /set cluster.node to one of a@x, b@y, c@z/],
  [['cluster_formation.peer_discovery_backend=dns'], /dns.hostname/],
  [['cluster_formation.peer_discovery_backend=k8s', 'cluster.node=r@10.0.0.1'], /pod-N/],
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
  await expect(openClusterDirectory(folderWith('node.json', '{}'))).rejects.toThrow(/single node/)
  await expect(openClusterDirectory(`${folderWith('file', '')}/file/data`)).rejects.toThrow(
    /^data directory \S+ cannot be used: /,
  )
  const folder = folderWith('cluster.json', '')
  const members = withoutNode(firstList(plan.nodes), 'c@z')
  writeIdentity(folder, { own: plan.own, members })
  expect(readIdentity(folder, plan)?.members).toEqual(members)
  expect(() => readIdentity(folder, { ...plan, own: { ...plan.own, name: 'b@y' } })).toThrow(
    /another name/,
  )
  writeIdentity(folder, { own: plan.own, members: withoutNode(members, 'a@x') })
  expect(() => readIdentity(folder, plan)).toThrow(/was removed/)
  await expect(openDataDirectory(folder, 1, false)).rejects.toThrow(/cluster node/)
})

test('a cluster is formed by all of its nodes, and another node has to be let in', async () => {
  const entries = new Map<string, string>()
  for (const letter of 'abcd') entries.set(letter, `${letter}@127.0.0.1:${await freePort()}`)
  const start = async (letters: string) => {
    const nodes = `cluster.nodes=${[...letters].map((letter) => entries.get(letter))}`
    const config = configOf(
      nodes,
      `cluster.node=${letters[0]}@127.0.0.1`,
      'cluster.failure_timeout=30s',
    )
    const formation = new Formation(
      config,
      createLog(() => {}),
      { groups: 3, zone: undefined, stored: [] },
    )
    const links = new NodeLinks(await formation.findOwn(), Buffer.alloc(32, 'right'))
    const server = await links.listen((_, socket) =>
      writeFrame(socket, formation.answer).finally(() => socket.destroySoon()),
    )
    onTestFinished(() => void server.close())
    return { formation, own: links.own, ask: () => formation.ask(links) }
  }
  const [a, b, d] = [await start('abc'), await start('bca'), await start('dab')]
  for (const { ask } of [a, b]) await expect(ask()).rejects.toThrow(/c@\S+ cannot be reached/)
  await expect(d.ask()).rejects.toThrow(/a@\S+ has other nodes/)
  await expect(d.formation.ask(new NodeLinks(d.own, Buffer.alloc(32, 'wrong')))).rejects.toThrow(
    /another cluster.secret/,
  )
  const list = await (await start('cba')).ask()
  expect(await a.ask()).toEqual(list)
  a.formation.answer = { isMember: true, list }
  await expect(d.ask()).rejects.toThrow(/warren cluster join d@/)
  b.formation.answer = { isMember: true, list: withNode(list, d.own) }
  expect((await d.ask()).nodes.map(({ number }) => number)).toEqual([1, 2, 3, 4])
})

test('the files for Docker and Kubernetes have settings that make a cluster', () => {
  const page = readFileSync(
    new URL('../../../../docs/operate/cluster-deployment.md', import.meta.url),
    'utf8',
  )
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
    expect([readSeeds(config)?.own.host, warnings]).toEqual([host, []])
  }
})
