// Writes to a table in the given folder until the disk has refused thousands of transactions, and prints their number.

import { registerTypeScript } from '../../../support/register-typescript.js'

await registerTypeScript()
const { inTransaction, openTable } = await import('../../../../core/store/metadata/lmdb-table.ts')
const table = openTable(process.argv[2], true)
let refused = 0
for (let i = 0; i < 3000; i++) {
  try {
    inTransaction(table, () => table.putSync(Buffer.from(`k${i}`), Buffer.alloc((i % 7) * 3000)))
  } catch {
    refused++
  }
}
console.log(refused)
