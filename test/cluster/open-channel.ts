import type { ConfirmChannel } from 'amqplib'
import type { TestNode } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { connectAmqp } from './publishers.ts'

/** Opens a channel on a connection of its own. The broker may close it with an error. */
export async function openChannel(
  { url }: TestNode,
  life: AbortController = lifeOfTest(),
): Promise<ConfirmChannel> {
  return (await (await connectAmqp(url, life)).createConfirmChannel()).on('error', () => {})
}
