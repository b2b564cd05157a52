// Preloaded into a broker (node --import): a thread that closes a deleted segment of a stream, and waits for that,
// waits forever. On a real disk it waits until the space of the segment is free.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const { closeSync } = fs

fs.closeSync = (fd) => {
  const { nlink, size } = fs.fstatSync(fd)
  if (nlink === 0 && size > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
  closeSync(fd)
}
syncBuiltinESMExports()
