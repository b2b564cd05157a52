// The Compose file of the documentation, run by Docker Compose against Podman.

import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { secret, TestCluster } from '../cluster.ts'
import { Load } from '../load.ts'
import { clientPorts, documented, isSetUp, longestWaitMs, nodeAt, shell } from './deployment.ts'

const socket = 'unix:///run/podman.sock'

test.runIf(isSetUp)(
  'Docker Compose runs a cluster that outlives its containers',
  { timeout: 600_000 },
  async () => {
    const cluster = new TestCluster()
    const { folder, nodes } = cluster
    nodes.push(...[1, 2, 3].map((number) => nodeAt(`warren@mq${number}`, `127.0.0.1${number}`)))
    const services = nodes.map(({ name, host }) => [
      name.slice(-3),
      { ports: Object.values(clientPorts).map((port) => `${host}:${port}:${port}`) },
    ])
    writeFileSync(
      `${folder}/docker-compose.yml`,
      documented('Docker Compose', 'yaml').replace('_USER: admin', '_USER: guest'),
    )
    writeFileSync(
      `${folder}/docker-compose.override.yml`,
      JSON.stringify({ services: Object.fromEntries(services) }),
    )
    writeFileSync(`${folder}/.env`, `CLUSTER_SECRET=${secret}\nADMIN_PASSWORD=guest\n`)
    const compose = (command: string): Promise<string> =>
      shell(`cd ${folder} && DOCKER_HOST=${socket} docker-compose --project-name test ${command}`)
    const podman = spawn('podman', ['system', 'service', '--time', '0', socket], {
      stdio: 'ignore',
    })
    const load = new Load(cluster, 300)
    onTestFinished(async () => {
      await load.stop()
      await compose('down --volumes').finally(() => podman.kill())
      await cluster.remove()
    })
    await cluster.until('Podman answers', () => compose('ps').catch(() => undefined))

    await compose('up --detach')
    const [leader, ...others] = await cluster.healthy()
    await load.start()
    await expect(compose('exec mq1 warren doctor')).rejects.toMatchObject({
      stdout: expect.stringContaining('guest_from_outside'),
    })

    const ms = await longestWaitMs(others, async () => {
      await compose(`kill ${leader.name.slice(-3)}`)
      await cluster.healthy(others)
    })
    console.log(`kill of a container: other clients waited for ${ms} ms`)
    for (const command of ['up --detach', 'restart', 'up --detach --force-recreate']) {
      await compose(command)
      await cluster.healthy()
      await load.flows(nodes)
    }
    expect(await load.check()).toEqual([])
    console.log(`${load.confirmed} confirmed, none lost, ${load.duplicates} twice`)
  },
)
