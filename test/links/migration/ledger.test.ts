// Whole migrations under load: from Warren, and at night from RabbitMQ too.

import { describe, it, onTestFinished } from 'vitest'
import { TestCluster } from '../../cluster/cluster.ts'
import { Random } from '../../sim/random.ts'
import type { Broker } from '../../support/broker.ts'
import { isNightly, firstSeed as seed } from '../../support/nightly.ts'
import { hasNatsServer } from '../../support/tools.ts'
import { PATIENCE_MS } from '../../support/wait.ts'
import { restartableWarren } from '../faults.ts'
import type { Site } from './ledger.ts'
import { moveUnderLoad } from './ledger.ts'
import { startOldRabbitmq } from './move.ts'

const settings = [`mqtt.login_timeout=${PATIENCE_MS}`]
const backlog = isNightly ? 5000 : 300

function portsOf(broker: Broker): ReturnType<Site['ports']> {
  const [http, mqtt, stream] = ['http', 'mqtt', 'stream'].map((each) => broker.portOf(each))
  return { amqp: broker.port, http, mqtt, stream } as ReturnType<Site['ports']>
}

async function warren(name: string): Promise<Site> {
  const node = await restartableWarren(name, ['http', 'mqtt', 'stream'], settings)
  return { ports: () => portsOf(node.broker), crash: () => node.restart('SIGKILL') }
}

async function rabbitmq(): Promise<Site> {
  const broker = await startOldRabbitmq()
  onTestFinished(() => broker.stop())
  return { ports: () => portsOf(broker), crash: () => broker.restart() }
}

/** Its clients are on a follower, and the crash is that of the leader. */
async function cluster(): Promise<Site> {
  const nodes = new TestCluster()
  onTestFinished(() => nodes.remove())
  await nodes.plan({ settings })
  await nodes.start()
  const [leader, follower] = await nodes.healthy()
  const crash = async (): Promise<void> => {
    await leader.killMachine()
    leader.start()
    await nodes.healthy()
  }
  return { ports: () => follower.ports, crash }
}

for (const [source, start] of [
  ['Warren', () => warren('old')],
  ['RabbitMQ', rabbitmq],
] as const) {
  describe.runIf(isNightly || source === 'Warren')(
    `a migration from ${source} loses nothing (seed ${seed})`,
    () => {
      for (const [index, ending] of (['finish', 'undo'] as const).entries()) {
        it(`up to ${ending}`, async () => {
          const [old, fresh] = await Promise.all([start(), warren('fresh')])
          await moveUnderLoad({ old, fresh, ending, backlog, random: new Random(seed + index) })
        })
      }

      it.runIf(isNightly && hasNatsServer())('into a cluster', async () => {
        const [old, fresh] = await Promise.all([start(), cluster()])
        await moveUnderLoad({ old, fresh, ending: 'finish', backlog, random: new Random(seed + 2) })
      })
    },
  )
}
