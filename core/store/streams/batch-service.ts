// What a reader's thread does on the leader of a cluster, for the nodes without a replica (shared/stream/chunk-batch.ts).

import type { MessagePort } from 'node:worker_threads'
import { pack } from '../../../shared/bus/control.ts'
import type { BatchQuestion } from '../../../shared/stream/chunk-batch.ts'
import { batchBytesMax, readBatch } from '../../../shared/stream/chunk-batch.ts'
import type { LogFiles } from '../../../shared/stream/log-cursor.ts'
import { ReadWindow } from '../../../shared/stream/read-window.ts'
import { SharedFiles } from '../../../shared/stream/shared-files.ts'

export interface BatchJob {
  readonly folder: string
  readonly question: BatchQuestion
}

/** Answers each job with the msgpack of a BatchAnswer. */
export function serveBatches(port: MessagePort, disk: LogFiles): void {
  const window = new ReadWindow(disk.read, batchBytesMax)
  const files = new SharedFiles(disk, (fd) => window.forget(fd))
  port.on('message', ({ folder, question }: BatchJob) => {
    // The packer goes on using its memory, so that cannot be given away.
    const answer = new Uint8Array(pack(readBatch(files, window, folder, question)))
    port.postMessage(answer, [answer.buffer])
  })
}
