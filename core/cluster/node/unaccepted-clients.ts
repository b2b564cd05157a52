// Hands HTTP clients from the main thread of a leader to its gateway. The gateway closes surplus connections, but only
// those that it has accepted. While it is busy, a flood would take the file descriptors that replication needs.

import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import type { ClientOrigin } from '../../../shared/cluster.ts'
import { originBytes, originReceipt } from '../../../shared/cluster.ts'
import { Crowd } from '../../../shared/crowd.ts'
import type { Log } from '../../../shared/log.ts'
import { descriptorBudget } from '../../../shared/system/descriptor-budget.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import { readBytes } from './frames.ts'

const unaccepted = new Crowd<Socket>()
const warnings = new TokenBucket(1, 10_000)

/** Tells the gateway whom the socket is for, and resolves when it has accepted. Throws if too many wait for that. */
export async function introduceClient(
  gateway: Socket,
  key: string,
  origin: ClientOrigin,
  log: Log,
): Promise<void> {
  const { unacceptedForwardsMax } = descriptorBudget(readFileSync)
  const surplus = unaccepted.add(gateway, origin.remoteAddress, unacceptedForwardsMax)
  surplus?.destroy(new Error('too many clients connect at once'))
  if (surplus !== undefined && warnings.take(performance.now()))
    log.warn(
      `HTTP connections are closed, since more than ${unacceptedForwardsMax} wait to be accepted`,
    )
  gateway.write(key + JSON.stringify(origin).padEnd(originBytes))
  try {
    await readBytes(gateway, originReceipt.length)
  } catch (error) {
    gateway.destroy()
    throw error
  }
  unaccepted.remove(gateway)
}
