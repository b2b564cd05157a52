// Loaded with `--require`, this makes each sync of a file take 200 ms longer, as on a slow disk.

const fs = require('node:fs')
const { syncBuiltinESMExports } = require('node:module')

const { fdatasyncSync } = fs
fs.fdatasyncSync = (fd) => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200)
  fdatasyncSync(fd)
}
syncBuiltinESMExports()
