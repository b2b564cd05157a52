// Keeps the last file descriptors for clients that log in. See shared/system/descriptor-budget.ts.

import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { remoteAddressOf } from '../../../shared/addresses.ts'
import { Crowd } from '../../../shared/crowd.ts'
import type { Log } from '../../../shared/log.ts'
import { descriptorBudget } from '../../../shared/system/descriptor-budget.ts'
import { descriptorOf } from '../../../shared/system/node-internals.ts'
import { TokenBucket } from '../../../shared/token-bucket.ts'
import { threadShare } from '../thread-share.ts'

/** The TCP sockets of all listeners of this thread that have a scarce descriptor and no login. */
export const scarceStrangers: Crowd<Socket> = new Crowd()

const lines = new TokenBucket(1, 10_000)

export function countIfScarce(socket: Socket, log: Log): void {
  const { limit, scarceFrom, scarceStrangersMax } = descriptorBudget(readFileSync)
  if (descriptorOf(socket) < scarceFrom) return
  const surplus = scarceStrangers.add(
    socket,
    remoteAddressOf(socket),
    threadShare(scarceStrangersMax),
  )
  if (surplus === undefined) return
  if (lines.take(performance.now())) {
    log.warn(
      'connections without a login are closed, since the node is near its limit of open files',
      {
        code: 'open_files_limit',
        limit,
        peer: remoteAddressOf(surplus),
      },
    )
  }
  surplus.destroy()
}
