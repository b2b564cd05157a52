// A program that ends a thread which writes one slow transaction after the other. It exits with code 7.

import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { registerTypeScript } from '../../../support/register-typescript.js'

if (isMainThread) {
  const [ending, folder] = process.argv.slice(2)
  const { TransactionGate } = await import('../../../../core/store/metadata/transaction-gate.ts')
  const gate = TransactionGate.create()
  gate.closeAtExit()
  const worker = new Worker(import.meta.filename, { workerData: folder })
  worker.once('message', async () => {
    if (ending === 'terminate') await gate.close().then(() => worker.terminate())
    process.exit(7)
  })
} else {
  await registerTypeScript()
  const { openTable, writeTable } = await import('../../../../core/store/metadata/lmdb-table.ts')
  const table = openTable(workerData)
  for (;;) writeTable(table, slowBatches())
}

function* slowBatches() {
  parentPort.postMessage('inside')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
  yield new Uint8Array()
}
