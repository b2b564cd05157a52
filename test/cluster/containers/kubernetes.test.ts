// The manifest of the documentation, on three machines with real kubelets.

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { TestNode } from '../cluster.ts'
import { TestCluster } from '../cluster.ts'
import { Load } from '../load.ts'
import { clientPorts, documented, isSetUp, longestWaitMs, nodeAt, shell } from './deployment.ts'

const numbers = [1, 2, 3]
const machines = new Map<string, ChildProcess>()
/** Half of the time for which DNS gives an old address. */
const patienceMs = 15_000

const kubectl = (command: string, input?: string): Promise<string> =>
  shell(`kubectl ${command}`, input)
const podOf = ({ name }: TestNode): string => /mq-\d/.exec(name)?.[0] ?? ''
const machineOf = (node: TestNode): Promise<string> =>
  kubectl(`get pod ${podOf(node)} -o jsonpath={.spec.nodeName}`)

function startMachine(name: string): void {
  machines.set(
    name,
    spawn(`${import.meta.dirname}/machine.sh`, [name.slice(-1)], { stdio: 'ignore' }),
  )
}

async function killMachine(name: string): Promise<void> {
  // The others must hear nothing, as after a power loss.
  await shell(`ip link set ${name} down`)
  const machine = machines.get(name) as ChildProcess
  if (machine.kill('SIGKILL')) await once(machine, 'exit')
}

/** A disk on one machine, and an address for one pod that stays the same. */
function additionsFor(number: number): object[] {
  const pod = `mq-${number - 1}`
  const machine = { key: 'kubernetes.io/hostname', operator: 'In', values: [`machine-${number}`] }
  const volume = {
    capacity: { storage: '30Gi' },
    accessModes: ['ReadWriteOnce'],
    local: { path: '/var/lib/volume' },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [machine] }] } },
  }
  const service = {
    clusterIP: `10.30.0.1${number}`,
    publishNotReadyAddresses: true,
    selector: { 'statefulset.kubernetes.io/pod-name': pod },
    ports: Object.entries(clientPorts).map(([name, port]) => ({ name, port })),
  }
  return Object.entries({ PersistentVolume: volume, Service: service }).map(([kind, spec]) => ({
    apiVersion: 'v1',
    kind,
    metadata: { name: pod },
    spec,
  }))
}

describe.runIf(isSetUp)('in Kubernetes', { timeout: 600_000 }, () => {
  let cluster: TestCluster
  let load: Load
  let service: TestNode

  const allReady = async (): Promise<TestNode[]> => {
    await kubectl('wait statefulset mq --for jsonpath={.status.readyReplicas}=3 --timeout 300s')
    return cluster.healthy()
  }
  const othersThan = (node: TestNode): TestNode[] => cluster.nodes.filter((each) => each !== node)

  beforeAll(async () => {
    cluster = new TestCluster()
    cluster.nodes.push(
      ...numbers.map((n) => nodeAt(`warren@mq-${n - 1}.mq-nodes`, `10.30.0.1${n}`)),
    )
    await shell(`${import.meta.dirname}/control-plane.sh`)
    for (const number of numbers) startMachine(`machine-${number}`)
    const items = numbers.flatMap(additionsFor)
    await kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
    await shell(documented('Kubernetes', 'sh').replace(/(_USER|_PASS)=(admin|".*")/g, '$1=guest'))
    await kubectl('label namespace default pod-security.kubernetes.io/enforce=restricted')
    await kubectl('apply -f -', documented('Kubernetes', 'yaml'))
    await allReady()
    service = nodeAt('service', await kubectl('get service mq -o jsonpath={.spec.clusterIP}'))
    load = new Load(cluster, 300)
    await load.start([service])
  }, 600_000)

  afterAll(async () => {
    await load?.stop()
    for (const name of machines.keys()) await killMachine(name)
    await cluster.remove()
  })

  test('an upgrade replaces all pods while clients use the Service', async () => {
    await kubectl('rollout restart statefulset mq')
    await kubectl('rollout status statefulset mq --timeout 300s')
    await load.flows([service])
  })

  test('the machines are drained as fast as the disruption budget allows', async () => {
    for (const node of await allReady()) {
      const machine = await machineOf(node)
      const ms = await longestWaitMs(othersThan(node), async () => {
        await kubectl(`drain ${machine} --timeout 300s`)
        await kubectl(`uncordon ${machine}`)
        await allReady()
      })
      console.log(`drain of ${podOf(node)}: other clients waited for ${ms} ms`)
      expect(ms).toBeLessThan(patienceMs)
    }
  })

  test('the nodes find a new pod while DNS still has its old address', async () => {
    const [, follower, witness] = (await allReady()) as [TestNode, TestNode, TestNode]
    await kubectl(`delete pod ${podOf(follower)}`)
    const since = performance.now()
    await cluster.until('the pod is found', async () => {
      const log = await kubectl(`logs ${podOf(witness)}`)
      return log.lastIndexOf(`${follower.name} is up`) > log.lastIndexOf(`${follower.name} is down`)
    })
    console.log(`a new pod was found after ${Math.round(performance.now() - since)} ms`)
    expect(performance.now() - since).toBeLessThan(patienceMs)
  })

  test("the leader's machine dies together with the name server", async () => {
    const leader = (await allReady())[0] as TestNode
    const machine = await machineOf(leader)
    const nameServer = Number(await shell('cat /run/coredns.pid'))
    onTestFinished(async () => {
      process.kill(nameServer, 'SIGCONT')
      startMachine(machine)
      // Some clients have no heartbeats, and would wait for the old pod for ever.
      await load.stop()
      await cluster.healthy()
      await load.start([service])
    }, 300_000)
    const ms = await longestWaitMs(othersThan(leader), async () => {
      process.kill(nameServer, 'SIGSTOP')
      await killMachine(machine)
      await cluster.healthy(othersThan(leader))
    })
    console.log(`death of a machine: other clients waited for ${ms} ms`)
    expect(ms).toBeLessThan(patienceMs)
  })

  test('a pod with an empty disk is not ready before it has all data', async () => {
    const [leader, emptied] = (await allReady()) as [TestNode, TestNode]
    const machine = await machineOf(emptied)
    await kubectl(`drain ${machine} --timeout 300s`)
    await shell(`rm -r /var/lib/${machine}/lib/volume/*`)
    // At 2 Mbit/s, the copy takes minutes, while the node can already pass on its clients.
    await shell(`tc qdisc add dev ${machine} root tbf rate 2mbit burst 64kb latency 50ms`)
    await kubectl(`uncordon ${machine}`)
    await kubectl(`wait pod ${podOf(emptied)} --for create`)
    const id = await kubectl(`get pod ${podOf(emptied)} -o jsonpath={.metadata.uid}`)
    await cluster.until('the startup probe is refused', async () =>
      /Startup probe.*503/.test(
        await kubectl(`get events --field-selector involvedObject.uid=${id}`),
      ),
    )
    expect((await emptied.api('/health/checks/ready-to-serve-clients')).status).toBe(200)
    const next = kubectl(`drain ${await machineOf(leader)} --dry-run=server --timeout 3s`)
    await expect(next).rejects.toThrow('disruption budget')
    await shell(`tc qdisc delete dev ${machine} root`)
    await allReady()
  })

  test('all pods are deleted at once, and nothing that was confirmed so far is lost', async () => {
    await kubectl('delete pods --all')
    await allReady()
    await load.flows([service])
    expect(await load.check()).toEqual([])
    console.log(`${load.confirmed} confirmed, none lost, ${load.duplicates} twice`)
  })
})
