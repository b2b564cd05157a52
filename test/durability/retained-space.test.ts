// Retained messages can raise the disk alarm, so deleting them has to give their space back.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { keyValueFolder } from '../../core/store/files/layout.ts'
import { fileBytesOf } from '../../core/store/metadata/lmdb-table.ts'
import { startNode } from '../support/broker.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { eventually } from '../support/wait.ts'

test('during a disk alarm, the file of retained messages shrinks when they are deleted', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'warren-retained-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  const restart = async (before: MqttClients | undefined, ...settings: string[]) => {
    before?.broker.process?.kill('SIGKILL')
    await before?.broker.process?.exited
    const clients = new MqttClients(await startNode({ dataDir, settings, listen: ['mqtt'] }))
    onTestFinished(() => clients.broker.stop())
    return clients
  }
  const retain = async (clients: MqttClients, topic: string, payload: string) =>
    (await clients.connect()).client.publishAsync(topic, payload, { qos: 1, retain: true })
  const large = ['t/a', 't/b', 't/c']
  const fileBytes = () => fileBytesOf(keyValueFolder(dataDir))

  let clients = await restart(undefined)
  for (const topic of large) await retain(clients, topic, 'x'.repeat(8e6))
  await retain(clients, 't/kept', 'before')
  expect(fileBytes()).toBeGreaterThan(24e6)

  clients = await restart(clients, 'disk_free_limit.absolute=1000000GB')
  for (const topic of large) await retain(clients, topic, '')
  await eventually('the file shrinks', () => fileBytes() < 1e6)
  await retain(clients, 't/later', 'after')

  const subscriber = await (await restart(clients)).connect()
  await subscriber.client.subscribeAsync('t/#')
  expect(await subscriber.got(2)).toEqual(['t/kept before 0 r', 't/later after 0 r'])
})
