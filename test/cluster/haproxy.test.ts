// A real HAProxy, with the configuration of the documentation, in front of nodes that restart one after the other.

import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePort } from '../support/free-port.ts'
import { isNightly } from '../support/nightly.ts'
import { TestCluster, TestNode } from './cluster.ts'
import { Load } from './load.ts'

const protocols = ['amqp', 'mqtt', 'stomp', 'stream'] as const

function configFor(nodes: readonly TestNode[], proxy: TestNode): string {
  const page = readFileSync(
    new URL('../../docs/operate/cluster-deployment.md', import.meta.url),
    'utf8',
  )
  const [, defaults, section = ''] = /```haproxy\n(.*?)listen amqp(.*?)```/s.exec(page) ?? []
  const sections = protocols.map((protocol) =>
    `listen ${protocol}${section}`
      .replace('bind :5672', `bind 127.0.0.1:${proxy.ports[protocol]}`)
      .replace(/mq(\d):5672 port 15672/g, (_, number) => {
        const { host, ports } = nodes[number - 1] as TestNode
        return `${host}:${ports[protocol]} port ${ports.http}`
      }),
  )
  return defaults + sections.join('')
}

test.runIf(isNightly)('a rolling restart behind HAProxy loses nothing', async () => {
  const cluster = new TestCluster()
  const load = new Load(cluster, 20)
  onTestFinished(() => load.stop().then(() => cluster.remove()))
  const withHeaders = ['', 'mqtt.', 'stomp.', 'stream.'].map((each) => `${each}proxy_protocol=true`)
  await cluster.plan({
    hasDefaultTimeouts: true,
    settings: ['trusted_proxies.1=127.0.0.1', ...withHeaders],
  })
  await cluster.start()
  const nodes = await cluster.healthy()
  const proxy = new TestNode('haproxy', '127.0.0.1', { ...nodes[0].ports }, '')
  for (const protocol of protocols) proxy.ports[protocol] = await freePort()
  const file = join(cluster.folder, 'haproxy.cfg')
  writeFileSync(file, configFor(nodes, proxy))
  const haproxy = spawn('haproxy', ['-db', '-n', '100', '-f', file], { stdio: 'inherit' })
  onTestFinished(() => void haproxy.kill())

  load.proxy = proxy
  await load.start([proxy])
  for (const node of nodes) {
    expect(await node.end('SIGTERM')).toBe(0)
    await load.flows([proxy])
    node.start()
    await cluster.healthy()
  }
  expect(await load.check()).toEqual([])
  console.log(`${load.confirmed} confirmed, none lost, ${load.duplicates} twice`)
})
