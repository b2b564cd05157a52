// Raises a memory alarm with memory that glibc keeps after the broker has freed it.

import type { Broker } from './broker.ts'
import { HttpApi } from './http-api.ts'
import { StompClient } from './stomp-client.ts'
import { eventually } from './wait.ts'

/** The broker needs this setting, and listeners for STOMP and HTTP. */
export const lowWatermark = 'vm_memory_high_watermark.absolute=400MiB'

/** glibc keeps a free block if one behind it is still in use, here the frames of the last client. */
export async function expectAlarmToEndAfterAborts(
  broker: Pick<Broker, 'host' | 'portOf'>,
): Promise<void> {
  const hasAlarm = async (): Promise<boolean> =>
    (await new HttpApi(broker).get('/health/checks/alarms')).status !== 200
  const body = Buffer.alloc(256 * 1024, 1)
  const openTransaction = async (frames: number): Promise<StompClient> => {
    const client = await StompClient.login(broker.portOf('stomp'))
    client.send('BEGIN', { transaction: 't' })
    for (let i = 0; i < frames; i++)
      client.send('SEND', { transaction: 't', destination: '/topic/t' }, body)
    // A SEND gets its receipt only with the commit.
    await client.done('BEGIN', { transaction: 'empty' })
    return client
  }
  const clients: StompClient[] = []
  for (let i = 0; i < 8; i++) clients.push(await openTransaction(200))
  await openTransaction(20)
  await eventually('the alarm begins', hasAlarm)

  for (const client of clients) await client.done('ABORT', { transaction: 't' })
  await eventually('the alarm ends', async () => !(await hasAlarm()), 150_000)
}
