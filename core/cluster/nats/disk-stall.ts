// Pauses the nats-server of this node for as long as its disk answers no write.
//
// A nats-server that hangs in a write to a stream's files, as in a purge, still sends the heartbeats of Raft. If it
// leads that stream, the others then elect nobody, and no node can take over. Once it is paused, they do.

import { constants, open } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { DiskReport } from './nats-server.ts'
import { signalNatsServer } from './nats-server.ts'

const probeMs = 1000
/** A disk that takes so long already causes elections, which begin after 4 s of silence. */
const stallMs = 5000

export const probeFileIn = (folder: string): string => join(folder, 'disk-probe')

/** It needs a thread of its own, since the main thread of a node hangs in its next write too. */
export async function watchDisk(
  folder: string,
  report: (what: DiskReport) => void,
): Promise<never> {
  for (; ; await delay(probeMs)) {
    const since = performance.now()
    // A disk that refuses the write, such as a full one, has not stalled.
    const answered = writeAndSync(probeFileIn(folder)).catch(() => {})
    if ((await Promise.race([answered, delay(stallMs, 'late')])) !== 'late') continue
    signalNatsServer(folder, 'SIGSTOP')
    report({ isStalled: true, waitedMs: stallMs })
    await answered
    signalNatsServer(folder, 'SIGCONT')
    report({ isStalled: false, waitedMs: Math.round(performance.now() - since) })
  }
}

async function writeAndSync(path: string): Promise<void> {
  const file = await open(path, constants.O_WRONLY | constants.O_CREAT, 0o600)
  try {
    await file.write('\n')
    await file.datasync()
  } finally {
    await file.close()
  }
}
